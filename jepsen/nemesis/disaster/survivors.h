#pragma once

#include <chrono>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// For each step of a disaster or its recovery. Allows for a sanitizer on a busy machine.
constexpr std::chrono::milliseconds kDisasterTimeout{60'000};

// The smallest majority of the members, and the others.
struct Casualties {
  std::vector<std::size_t> lost;
  std::vector<std::size_t> survivors;
};
Casualties DrawCasualties(TortureCluster& cluster, Rng& rng);

// Restarts each member hidden from the workloads. Afterwards each has applied all that they have seen, and
// must keep it through a crash.
absl::Status HideAll(TortureCluster& cluster);
absl::Status StopAndUnhideAll(TortureCluster& cluster);

// Kills all running members, or cuts their power.
absl::Status CrashAll(TortureCluster& cluster, Rng& rng);

// Starts those survivors that are down, and saves a snapshot of each, which must work without a quorum.
absl::StatusOr<std::vector<SavedSnapshot>> SnapshotSurvivors(TortureCluster& cluster,
                                                             const Casualties& casualties);

absl::StatusOr<std::int64_t> RevisionAt(TortureCluster& cluster, std::size_t node);

// Only this start has --force-new-cluster. Returns the raised revision, or a later one.
absl::StatusOr<std::int64_t> StartAsNewCluster(TortureCluster& cluster, std::size_t survivor);

// Waits until a write that begins now has been applied at `node`, and with it all earlier ones.
absl::Status AwaitWrite(TortureCluster& cluster, std::size_t node);
// The same at every other member.
absl::Status AwaitWritesWithout(TortureCluster& cluster, std::size_t node);

// Copies the data directory of a running member, and returns once the member has applied a later entry.
absl::Status SaveVolume(TortureCluster& cluster, std::size_t node);
// Does so for several members, whose copies are then of the same moment.
absl::Status SaveVolumes(TortureCluster& cluster, const std::vector<std::size_t>& nodes);
// Replaces the data directory with that copy. REQUIRES: !node.running().
absl::Status PutVolumeBack(ServerNode& node);
// Makes that copy the data directory of another server. REQUIRES: `to` has none.
absl::Status MoveVolumeCopy(const ServerNode& from, const ServerNode& to);

}  // namespace cairn::jepsen
