#pragma once

#include <cstdint>

#include "kv/api/server.h"
#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "kv/node/node_tls.h"
#include "kv/node/resources/memory_budgets.h"
#include "kv/watch/hub.h"
#include "raft/replica/options.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {

// Derives each component's options from the settings. Each call generates new random seeds and a new origin.
raft::ReplicaOptions ReplicaOptionsOf(const Settings& settings, const Resources& resources,
                                      const DirectoryOwner& identity);
ApiOptions ApiOptionsOf(const Settings& settings, const Resources& resources);  // Without listeners.
ApiOptions ListeningApiOptionsOf(const Settings& settings, const Resources& resources, const NodeTls& tls);
DatabaseOptions DatabaseOptionsOf(const Settings& settings, const Resources& resources);
HubOptions WatchOptionsOf(const Settings& settings, const Resources& resources);
raft::TransportOptions TransportOptionsOf(const Settings& settings, const Resources& resources,
                                          const DirectoryOwner& identity);
// REQUIRES: `tls` is not null if the URL has TLS.
ListenAddress ListenAddressOf(const Url& url, const std::shared_ptr<tls::CredentialsSource>& tls);

}  // namespace cairn::kv::node
