#pragma once

#include <memory>
#include <vector>

#include "kv/api/net/acceptor.h"
#include "kv/config/urls.h"
#include "raft/transport/transport.h"

namespace cairn::node {

// Listens on those of `urls` that are https://, and gives the decrypted connections to `transport`, which
// has been started. Null if there are none. To be destroyed before the transport stops.
absl::StatusOr<std::unique_ptr<kv::api::Acceptor>> ListenForTlsPeers(const std::vector<Url>& urls,
                                                                     const std::shared_ptr<tls::Source>& tls,
                                                                     raft::Transport& transport);

}  // namespace cairn::node
