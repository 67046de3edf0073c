#include "kv/node/peer_listener.h"

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::node {

absl::StatusOr<std::unique_ptr<kv::api::Acceptor>> ListenForTlsPeers(const std::vector<Url>& urls,
                                                                     const std::shared_ptr<tls::Source>& tls,
                                                                     raft::Transport& transport) {
  kv::api::Acceptor::Options options;
  options.max_half_open = 64;  // These use descriptors that are set aside for the log and the store.
  for (const Url& url : urls) {
    if (url.tls)
      options.listen.push_back({.host = url.host, .port = url.port, .tls = tls, .serves_http = false});
  }
  if (options.listen.empty()) return nullptr;
  CAIRN_ASSERT(tls != nullptr, "the peer port has no credentials");
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::api::Acceptor> acceptor,
                         kv::api::Acceptor::Bind(std::move(options)));
  acceptor->Start(
      [&transport](kv::api::UniqueFd socket, const std::string& first_bytes) {
        transport.AddConnection(socket.release(), first_bytes);
      },
      nullptr);
  return acceptor;
}

}  // namespace cairn::node
