#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "kv/api/port/net/acceptor.h"
#include "kv/config/urls.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {

// Listens on `urls`, and gives the connections, decrypted, to `transport`, which has been started. gRPC's own
// listener would stop accepting for good after one EMFILE. To be destroyed before the transport stops.
absl::StatusOr<std::unique_ptr<api::Acceptor>> ListenForPeers(const std::vector<Url>& urls,
                                                              const std::shared_ptr<tls::Source>& tls,
                                                              raft::Transport& transport);
// As above, for another gRPC server.
absl::StatusOr<std::unique_ptr<api::Acceptor>> ListenForPeers(
    const std::vector<Url>& urls, const std::shared_ptr<tls::Source>& tls,
    std::function<void(UniqueFd socket, const std::string& first_bytes)> add_connection);

}  // namespace cairn::kv::node
