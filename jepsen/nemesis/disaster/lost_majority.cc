#include "jepsen/nemesis/disaster/lost_majority.h"

#include <fmt/format.h>

#include "raft/base/status.h"

namespace cairn::jepsen {

absl::StatusOr<FaultRecord> LostMajority::Begin(TortureCluster& cluster, Rng& rng) {
  casualties_ = DrawCasualties(cluster, rng);
  restores_ = rng.Chance(1, 2);
  token_ = fmt::format("restored-{:x}", rng.Next());
  CAIRN_RETURN_IF_ERROR(Prepare(cluster, casualties_, rng));
  // A snapshot has only what its member has applied, while a forced start applies the whole log.
  CAIRN_RETURN_IF_ERROR(restores_ ? HideAll(cluster) : PrepareSurvivorLogs(cluster));
  CAIRN_ASSIGN_OR_RETURN(FaultRecord record, Inject(cluster, casualties_, rng));
  CAIRN_ASSIGN_OR_RETURN(record.snapshots, SnapshotSurvivors(cluster, casualties_));
  snapshot_ = record.snapshots.front().path;
  return record;
}

// Leaves a bare majority running, so that every commit needs the log of each survivor. The load continues.
absl::Status LostMajority::PrepareSurvivorLogs(TortureCluster& cluster) const {
  for (std::size_t i = 0; i < casualties_.survivors.size(); ++i) cluster.node(casualties_.lost[i]).Kill();
  return AwaitWrite(cluster, casualties_.survivors.front());
}

absl::Status LostMajority::End(TortureCluster& cluster) {
  CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
  return restores_ ? Restore(cluster) : ForceNewCluster(cluster);
}

absl::Status LostMajority::ForceNewCluster(TortureCluster& cluster) const {
  const std::size_t survivor = casualties_.survivors.front();
  CAIRN_RETURN_IF_ERROR(StartAsNewCluster(cluster, survivor));
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node != survivor) CAIRN_RETURN_IF_ERROR(cluster.AddMember(node));
  }
  return absl::OkStatus();
}

absl::Status LostMajority::Restore(TortureCluster& cluster) {
  CAIRN_RETURN_IF_ERROR(RestoreCluster(cluster, {snapshot_, "--initial-cluster-token=" + token_}));
  return cluster.Retry([&] {
    const auto status = cluster.StatusOf(0);
    if (status.ok()) restored_revision_ = status->header().revision();
    return status.status();
  });
}

}  // namespace cairn::jepsen
