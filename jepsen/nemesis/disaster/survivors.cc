#include "jepsen/nemesis/disaster/survivors.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "jepsen/nemesis/power_loss.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

Casualties DrawCasualties(TortureCluster& cluster, Rng& rng) {
  Casualties casualties;
  const std::size_t first = rng.Below(cluster.size());
  for (std::size_t i = 0; i < cluster.size(); ++i)
    (i <= cluster.size() / 2 ? casualties.lost : casualties.survivors)
        .push_back((first + i) % cluster.size());
  return casualties;
}

absl::Status HideAll(TortureCluster& cluster) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    CAIRN_RETURN_IF_ERROR(cluster.Stop(node, kDisasterTimeout));
    cluster.node(node).set_hidden(true);
    CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    CAIRN_RETURN_IF_ERROR(cluster.WaitServing(node, kDisasterTimeout));
  }
  for (std::size_t node = 0; node < cluster.size(); ++node) CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, node));
  return cluster.RunFor(kMaxRollback);
}

absl::Status StopAndUnhideAll(TortureCluster& cluster) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    CAIRN_RETURN_IF_ERROR(cluster.Stop(node, kDisasterTimeout));
    cluster.node(node).set_hidden(false);
  }
  return absl::OkStatus();
}

absl::Status CrashAll(TortureCluster& cluster, Rng& rng) {
  std::vector<std::size_t> running;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (cluster.node(node).running()) running.push_back(node);
  }
  if (rng.Chance(1, 2)) return CutPower(cluster, running, rng).status();
  cluster.Kill(running);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<SavedSnapshot>> SnapshotSurvivors(TortureCluster& cluster,
                                                             const Casualties& casualties) {
  std::vector<SavedSnapshot> snapshots;
  for (const std::size_t node : casualties.survivors) {
    CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    absl::StatusOr<SavedSnapshot> snapshot;
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] {
      snapshot = SaveSnapshot(cluster, node);
      return absl::IsUnavailable(snapshot.status()) ? snapshot.status() : absl::OkStatus();
    }));
    CAIRN_RETURN_IF_ERROR(snapshot.status());
    snapshots.push_back(*std::move(snapshot));
  }
  return snapshots;
}

absl::StatusOr<std::int64_t> RevisionAt(TortureCluster& cluster, std::size_t node) {
  CAIRN_ASSIGN_OR_RETURN(const auto status, cluster.RetryForValue([&] { return cluster.StatusOf(node); }));
  return status.header().revision();
}

absl::StatusOr<std::int64_t> StartAsNewCluster(TortureCluster& cluster, std::size_t survivor) {
  files::RemoveTree(cluster.node(survivor).data() + "/forced");  // With it, the flag would be ignored.
  std::vector<std::string>& flags = cluster.node(survivor).program().flags;
  flags.emplace_back("--force-new-cluster");
  const absl::Status started = cluster.Start(survivor);
  flags.pop_back();
  CAIRN_RETURN_IF_ERROR(started);
  CAIRN_RETURN_IF_ERROR(cluster.WaitServing(survivor, kDisasterTimeout));
  CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, survivor));
  return RevisionAt(cluster, survivor);
}

absl::Status AwaitWrite(TortureCluster& cluster, std::size_t node) {
  return cluster.Retry([&] { return cluster.TryWrite(node); });
}

absl::Status AwaitWritesWithout(TortureCluster& cluster, std::size_t node) {
  for (std::size_t other = 0; other < cluster.size(); ++other) {
    if (other != node) CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, other));
  }
  return absl::OkStatus();
}

namespace {

absl::Status CopyVolume(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
  if (error) return absl::UnavailableError(fmt::format("cannot copy {}: {}", from, error.message()));
  return absl::OkStatus();
}

std::string CopyOf(const ServerNode& node) { return node.config().directory + ".old"; }

}  // namespace

absl::Status SaveVolume(TortureCluster& cluster, std::size_t node) { return SaveVolumes(cluster, {node}); }

absl::Status SaveVolumes(TortureCluster& cluster, const std::vector<std::size_t>& nodes) {
  cluster.Kill(nodes);  // Makes the copies atomic, like a volume snapshot.
  for (const std::size_t node : nodes) {
    CAIRN_RETURN_IF_ERROR(CopyVolume(cluster.node(node).data(), CopyOf(cluster.node(node))));
    CAIRN_RETURN_IF_ERROR(cluster.Start(node));
  }
  for (const std::size_t node : nodes) CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, node));
  return absl::OkStatus();
}

absl::Status PutVolumeBack(ServerNode& node) {
  CAIRN_RETURN_IF_ERROR(node.Wipe());
  CAIRN_RETURN_IF_ERROR(CopyVolume(CopyOf(node), node.data()));
  files::RemoveTree(CopyOf(node));
  return absl::OkStatus();
}

absl::Status MoveVolumeCopy(const ServerNode& from, const ServerNode& to) {
  return files::Rename(CopyOf(from), to.data());
}

}  // namespace cairn::jepsen
