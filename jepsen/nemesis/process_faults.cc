#include <fmt/format.h>

#include <csignal>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// Crashes members with SIGKILL.

class Kill final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    killed_ = PickVictims(cluster, rng);
    cluster.Kill(killed_);
    return FaultAt(killed_, "killed");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : killed_) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> killed_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeKill() { return std::make_unique<Kill>(); }

namespace {

// Pauses members with SIGSTOP, and resumes them with SIGCONT.

class PauseProcess final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    paused_ = PickVictims(cluster, rng);
    for (const std::size_t node : paused_) cluster.node(node).Signal(SIGSTOP);
    return FaultAt(paused_, "paused");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : paused_) cluster.node(node).Signal(SIGCONT);
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> paused_;
};

}  // namespace

std::unique_ptr<Nemesis> MakePause() { return std::make_unique<PauseProcess>(); }

namespace {

// Restarts with SIGTERM: of one member, or of all in turn with another binary. Each must shut down
// gracefully.

constexpr std::chrono::milliseconds kRestartTimeout{20'000};
constexpr std::chrono::milliseconds kRejoinTimeout{60'000};
constexpr std::chrono::milliseconds kUpgradeStep{3000};

absl::Status StopGracefully(ServerNode& node) {
  const bool disk_ok = node.disk_works();
  const ExitStatus end = node.Stop(kRestartTimeout);
  if (end.graceful() || !disk_ok) return absl::OkStatus();
  return absl::InternalError(fmt::format("{} got SIGTERM and {} (timeout {} ms)", node.config().name,
                                         end.description(), kRestartTimeout.count()));
}

class Restart final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(node_);
    if (!node.running()) return FaultAt({}, "no node to stop");
    CAIRN_RETURN_IF_ERROR(StopGracefully(node));
    return FaultAt({node_}, "stopped gracefully");
  }

  absl::Status End(TortureCluster& cluster) override { return cluster.Start(node_); }

 private:
  std::size_t node_ = 0;
};

class Upgrade final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_ASSIGN_OR_RETURN(const std::string up, ReplaceAll(cluster, cluster.options().upgrade_to, rng));
    CAIRN_ASSIGN_OR_RETURN(const std::string back, ReplaceAll(cluster, cluster.options().server, rng));
    return FaultRecord{.node = {}, .detail = fmt::format("upgraded{}; downgraded{}", up, back)};
  }

  absl::Status End(TortureCluster& /*cluster*/) override { return absl::OkStatus(); }

 private:
  // Returns what happened, for the fault's record.
  static absl::StatusOr<std::string> ReplaceAll(TortureCluster& cluster, const std::string& server,
                                                Rng& rng) {
    std::string detail;
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      CAIRN_RETURN_IF_ERROR(ReplaceServer(cluster, node, server));
      // Each binary should lead the other one.
      CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kRejoinTimeout));
      TransferLeadership(cluster, leader, node, kUpgradeStep);
      detail += fmt::format("; after n{}, {}", node + 1, WriteBurst(cluster, 256 << 10, rng));
      CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUpgradeStep));
      CAIRN_RETURN_IF_ERROR(cluster.WaitAllServing(kRejoinTimeout));
    }
    return detail;
  }

  static absl::Status ReplaceServer(TortureCluster& cluster, std::size_t node, const std::string& server) {
    CAIRN_RETURN_IF_ERROR(StopGracefully(cluster.node(node)));
    // The first member should need a snapshot, because every possible sender runs the other binary.
    if (node == 0) CAIRN_RETURN_IF_ERROR(cluster.RunFor(2 * kUntilLogIsReleased));
    cluster.node(node).program().server = server;
    CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    return cluster.WaitAllServing(kRejoinTimeout);
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeRestart() { return std::make_unique<Restart>(); }
std::unique_ptr<Nemesis> MakeUpgrade() { return std::make_unique<Upgrade>(); }

}  // namespace cairn::jepsen
