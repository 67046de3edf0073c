#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "jepsen/cluster/damage.h"
#include "jepsen/cluster/prober.h"
#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// Damages a log segment or table of a stopped member. The member must give no wrong response, and must repair
// itself or ask to be replaced.

using std::chrono::milliseconds;

constexpr milliseconds kPeersCatchUp{60'000};
constexpr milliseconds kUntilReported{500};  // From reading damaged bytes to logging it.

class DiskDamage final : public Nemesis {
 public:
  explicit DiskDamage(DamageKind kind) : kind_(kind) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(node_);
    node.Kill();
    start_ = std::chrono::steady_clock::now();
    node.rollback_log().LostData(start_, start_);
    // Damage to the last batch can look like a torn write, so no committed entry may depend on this copy.
    for (std::size_t other = 0; other < cluster.size(); ++other) {
      if (other != node_) CAIRN_RETURN_IF_ERROR(cluster.WaitServing(other, kPeersCatchUp));
    }
    std::error_code ignored;
    std::filesystem::remove(node.data() + "/repairs",
                            ignored);  // Resets the repair back-off.
    log_.emplace(node.config().log).NewLines();
    absl::StatusOr<InjectedDamage> damage = absl::NotFoundError("no table");
    if (rng.Chance(1, 2)) damage = DamageFile(node.data() + "/store", ".sst", kind_, rng);
    if (damage.ok()) table_ = *damage;
    if (absl::IsNotFound(damage.status())) damage = DamageFile(node.data() + "/log", ".log", kind_, rng);
    CAIRN_RETURN_IF_ERROR(damage.status());
    node.set_may_exit(true);
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return FaultAt({node_}, damage->description);
  }

  absl::Status End(TortureCluster& cluster) override {
    CAIRN_RETURN_IF_ERROR(AwaitRepair(cluster));
    if (table_ && !reported_ && !replace_) {
      cluster.client().maintenance().HashKv(node_, 0).IgnoreError();  // Reads most tables.
      // Damage that stays unread would add up with later faults until no healthy majority is left.
      if (!table_->undo()) return absl::UnavailableError("cannot undo the damage");
      Pause(kUntilReported);
      CAIRN_RETURN_IF_ERROR(AwaitRepair(cluster));
    }
    cluster.node(node_).set_may_exit(false);
    if (!replace_) return absl::OkStatus();
    cluster.node(node_).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    return cluster.AddMember(node_);
  }

  std::string outcome() const override {
    if (replace_) return "damaged member replaced at its request";
    return reported_ ? "damaged member repaired itself" : "damage had no effect";
  }

 private:
  // Waits until the member serves or asks to be replaced.
  absl::Status AwaitRepair(TortureCluster& cluster) {
    const auto poll = [&]() -> absl::Status {
      for (const std::string& line : log_->NewLines()) {
        reported_ = reported_ || ReportsDamage(line);
        replace_ = replace_ || (AsksForReplacement(line) && !cluster.options().self_managed);
      }
      if (replace_) return absl::OkStatus();
      // Restart once: an overlapping disk fault may have made it exit.
      if (!cluster.node(node_).running() && !std::exchange(restarted_, true))
        CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
      return cluster.client().maintenance().Health(node_, {.timeout = milliseconds(1000)});
    };
    // The second round reads the lines that the member logged just before it served.
    absl::Status status = cluster.Retry(poll);
    if (status.ok()) status = cluster.Retry(poll);
    // A repair reopens the store within the same process.
    cluster.node(node_).rollback_log().LostData(start_, std::chrono::steady_clock::now());
    if (interrupted) return absl::CancelledError("interrupted");
    return Annotate(status, fmt::format("n{} neither repaired itself nor asked to be replaced", node_ + 1));
  }

  const DamageKind kind_;
  std::size_t node_ = 0;
  RollbackLog::Time start_;
  std::optional<ServerLog> log_;
  std::optional<InjectedDamage> table_;  // Unset for log damage, which startup always reads.
  bool reported_ = false;
  bool replace_ = false;
  bool restarted_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeDiskDamage(DamageKind kind) { return std::make_unique<DiskDamage>(kind); }

absl::StatusOr<FaultRecord> InjectSlowSync(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = PickVictims(cluster, rng);
  const milliseconds delay(rng.Between(2, 200));
  for (const std::size_t node : nodes) cluster.node(node).gate().Delay(delay);
  return FaultAt(nodes, fmt::format("take {} ms more for each sync", delay.count()),
                 ThenOpenGates(cluster, nodes));
}

absl::StatusOr<FaultRecord> InjectStalledSync(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  cluster.node(victim).gate().Close();
  return FaultAt({victim}, "fsync hangs", ThenOpenGates(cluster, {victim}));
}

// After a failed sync the disk's content is unknown, so the server must exit and recover at startup.
absl::StatusOr<FaultRecord> InjectFailingSync(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  cluster.node(victim).set_may_exit(true);
  cluster.node(victim).gate().Fail();
  return FaultAt({victim}, "each sync fails (EIO)", [&cluster, victim]() -> absl::Status {
    ServerNode& node = cluster.node(victim);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Kill();
    node.gate().Open();
    node.set_may_exit(false);
    return cluster.Start(victim);
  });
}

// Fills the disks of one or more members. A member may exit, but must recover once space is free.
absl::StatusOr<FaultRecord> InjectFullDisk(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = PickVictims(cluster, rng);
  const std::uint64_t left = rng.Chance(1, 2) ? 0 : rng.Below(16 << 20);
  for (const std::size_t node : nodes) {
    cluster.node(node).set_may_exit(true);
    CAIRN_RETURN_IF_ERROR(cluster.node(node).disk()->Fill(left));
  }
  return FaultAt(nodes, "have a full disk", [&cluster, nodes]() -> absl::Status {
    for (const std::size_t node : nodes) cluster.node(node).disk()->Free();
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    for (const std::size_t node : nodes) {
      cluster.node(node).set_may_exit(false);
      if (!cluster.node(node).running()) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    }
    return absl::OkStatus();
  });
}

namespace {

// While fsync hangs on at least half of the members, no entry or vote can become durable on a majority. A
// commit or an election then exposes a missing fsync, without needing a well-timed power loss.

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

}  // namespace

absl::StatusOr<FaultRecord> InjectStalledMajority(TortureCluster& cluster, Rng& rng) {
  const auto leader = cluster.FindLeader(kAttempt);
  if (!leader.ok()) return Missed({}, "there was no leader");
  const std::size_t spared = PickOther(cluster, *leader, rng);
  std::vector<std::size_t> nodes = {*leader};
  for (std::size_t node = 0; 2 * nodes.size() < cluster.size(); ++node) {
    if (node != *leader && node != spared) nodes.push_back(node);
  }
  const auto stall = [&] {
    for (const std::size_t node : nodes) cluster.node(node).gate().Close();
  };
  const Healer release = ThenOpenGates(cluster, nodes);
  stall();
  CAIRN_RETURN_IF_ERROR(CheckNoCommit(cluster, spared));
  // A member that has detected its stall abstains from elections, so the second check needs a new stall.
  CAIRN_RETURN_IF_ERROR(release());
  Pause(kAttempt);
  const auto next = cluster.FindLeader(kAttempt);
  stall();
  if (next.ok()) CAIRN_RETURN_IF_ERROR(CheckNoElection(cluster, *next, spared));
  return FaultAt(nodes, "cannot sync", release);
}

}  // namespace cairn::jepsen
