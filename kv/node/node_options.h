#pragma once

#include <cstdint>

#include "kv/api/server.h"
#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "kv/watch/hub.h"
#include "raft/replica/options.h"

namespace cairn::node {

// What a member's settings mean to each of its parts. Seeds and origin are new in every call.
raft::ReplicaOptions ReplicaOptionsOf(const Settings& settings, const Identity& identity);
kv::ApiOptions ApiOptionsOf(const Settings& settings);  // Without listeners.
kv::ApiOptions ListeningApiOptionsOf(const Settings& settings, const std::shared_ptr<tls::Source>& tls);
kv::WatchOptions WatchOptionsOf(const Settings& settings);

}  // namespace cairn::node
