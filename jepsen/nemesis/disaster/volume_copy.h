#pragma once

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Copies the data directory of a running member, and returns once the member has applied a later entry.
absl::Status SaveVolume(TortureCluster& cluster, std::size_t node);
// Replaces the data directory with that copy. REQUIRES: !node.running().
absl::Status PutVolumeBack(ServerNode& node);
// Makes that copy the data directory of another server. REQUIRES: `to` has none.
absl::Status MoveVolumeCopy(const ServerNode& from, const ServerNode& to);

}  // namespace cairn::jepsen
