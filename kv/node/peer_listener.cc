#include "kv/node/peer_listener.h"

#include <sys/resource.h>

#include <algorithm>
#include <limits>

#include "kv/node/node_options.h"
#include "kv/telemetry/log/limited_warning.h"

namespace cairn::kv::node {

api::Acceptor::Options PeerListenerOf(const std::vector<Url>& urls,
                                      const std::shared_ptr<tls::CredentialsSource>& tls) {
  api::Acceptor::Options options;
  // Half-open connections use descriptors that are set aside for the log and the store.
  options.max_half_open = 64;
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    // Peers get a higher limit than clients, but the last descriptors stay free for files.
    const int all = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
    options.max_descriptor = all - std::min(all / 8, 128);
  }
  options.on_exhausted = [warning =
                              std::make_shared<LimitedWarning>("the peer port cannot accept connections")](
                             const std::string& cause) { warning->Log(cause); };
  for (const Url& url : urls) options.listen.emplace_back(ListenAddressOf(url, tls)).serves_http = false;
  return options;
}

}  // namespace cairn::kv::node
