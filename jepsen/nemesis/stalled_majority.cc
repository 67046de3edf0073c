// While fsync hangs on at least half of the members, no entry or vote can become durable on a majority. A
// commit or an election then exposes a missing fsync, without needing a well-timed power loss.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "jepsen/cluster/prober.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/transfer.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kAttempt{500};

absl::Status CheckNoCommit(TortureCluster& cluster, std::size_t follower) {
  if (!Prober(cluster, follower).FirstAcknowledgement(kAttempt).ok()) return absl::OkStatus();
  return absl::DataLossError("a write was acknowledged while no majority could sync");
}

absl::Status CheckNoElection(TortureCluster& cluster, std::size_t leader, std::size_t candidate) {
  std::uint64_t term = 0;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    // After a linearizable read, the status covers every vote from before the stall.
    if (!cluster.client().maintenance().Health(node, {.timeout = kAttempt}).ok()) return absl::OkStatus();
    const auto status = cluster.StatusOf(node);
    if (!status.ok()) return absl::OkStatus();
    term = std::max<std::uint64_t>(term, status->raftterm());
  }
  TransferLeadership(cluster, leader, candidate, kAttempt);
  const auto status = cluster.StatusOf(candidate);
  if (!status.ok() || !IsLeader(*status) || status->raftterm() <= term) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("n{} won term {} while no majority could sync a vote", candidate + 1, status->raftterm()));
}

class StalledMajority final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    const auto leader = cluster.FindLeader(kAttempt);
    if (!leader.ok()) return FaultAt({}, "there was no leader");
    const std::size_t spared = PickOther(cluster, *leader, rng);
    nodes_ = {*leader};
    for (std::size_t node = 0; 2 * nodes_.size() < cluster.size(); ++node) {
      if (node != *leader && node != spared) nodes_.push_back(node);
    }
    Stall(cluster);
    CAIRN_RETURN_IF_ERROR(CheckNoCommit(cluster, spared));
    // A member that has detected its stall abstains from elections, so the second check needs a new stall.
    CAIRN_RETURN_IF_ERROR(End(cluster));
    Pause(kAttempt);
    const auto next = cluster.FindLeader(kAttempt);
    Stall(cluster);
    if (next.ok()) CAIRN_RETURN_IF_ERROR(CheckNoElection(cluster, *next, spared));
    return FaultAt(nodes_, "cannot sync");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : nodes_) cluster.node(node).gate().Open();
    return absl::OkStatus();
  }

 private:
  void Stall(TortureCluster& cluster) const {
    for (const std::size_t node : nodes_) cluster.node(node).gate().Close();
  }

  std::vector<std::size_t> nodes_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeStalledMajority() { return std::make_unique<StalledMajority>(); }

}  // namespace cairn::jepsen
