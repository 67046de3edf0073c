#include <fmt/format.h>

#include <csignal>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

namespace {

constexpr std::chrono::milliseconds kLeaderSearchTimeout{30'000};

FaultRecord KillMembers(TortureCluster& cluster, const std::vector<std::size_t>& nodes,
                        std::string_view action) {
  if (nodes.empty()) return Missed({}, "no node to kill");
  cluster.Kill(nodes);
  return FaultAt(nodes, action, ThenStart(cluster, nodes));
}

FaultRecord PauseMembers(TortureCluster& cluster, const std::vector<std::size_t>& nodes,
                         std::string_view action) {
  if (nodes.empty()) return Missed({}, "no node to pause");
  for (const std::size_t node : nodes) cluster.node(node).Signal(SIGSTOP);
  return FaultAt(nodes, action, [&cluster, nodes] {
    for (const std::size_t node : nodes) cluster.node(node).Signal(SIGCONT);
    return absl::OkStatus();
  });
}

}  // namespace

// Crashes members with SIGKILL.
absl::StatusOr<FaultRecord> InjectKill(TortureCluster& cluster, Rng& rng) {
  return KillMembers(cluster, PickVictims(cluster, rng), "killed");
}

absl::StatusOr<FaultRecord> InjectLeaderKill(TortureCluster& cluster, Rng& /*rng*/) {
  CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kLeaderSearchTimeout));
  return KillMembers(cluster, {leader}, "killed, the leader");
}

// Pauses members with SIGSTOP, and resumes them with SIGCONT.
absl::StatusOr<FaultRecord> InjectPause(TortureCluster& cluster, Rng& rng) {
  return PauseMembers(cluster, PickVictims(cluster, rng), "paused");
}

absl::StatusOr<FaultRecord> InjectLeaderPause(TortureCluster& cluster, Rng& /*rng*/) {
  CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kLeaderSearchTimeout));
  return PauseMembers(cluster, {leader}, "paused, the leader");
}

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

absl::Status ReplaceServer(TortureCluster& cluster, std::size_t node, const std::string& server) {
  CAIRN_RETURN_IF_ERROR(StopGracefully(cluster.node(node)));
  // The first member should need a snapshot, because every possible sender runs the other binary.
  if (node == 0) CAIRN_RETURN_IF_ERROR(cluster.RunFor(2 * kUntilLogIsReleased));
  cluster.node(node).program().server = server;
  CAIRN_RETURN_IF_ERROR(cluster.Start(node));
  return cluster.WaitAllServing(kRejoinTimeout);
}

// Returns what happened, for the fault's record.
absl::StatusOr<std::string> ReplaceAll(TortureCluster& cluster, const std::string& server, Rng& rng) {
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

}  // namespace

absl::StatusOr<FaultRecord> InjectRestart(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  ServerNode& node = cluster.node(victim);
  if (!node.running()) return Missed({}, "no node to stop", ThenStart(cluster, {victim}));
  CAIRN_RETURN_IF_ERROR(StopGracefully(node));
  return FaultAt({victim}, "stopped gracefully", ThenStart(cluster, {victim}));
}

absl::StatusOr<FaultRecord> InjectUpgrade(TortureCluster& cluster, Rng& rng) {
  CAIRN_ASSIGN_OR_RETURN(const std::string up, ReplaceAll(cluster, cluster.options().upgrade_to, rng));
  CAIRN_ASSIGN_OR_RETURN(const std::string back, ReplaceAll(cluster, cluster.options().server, rng));
  return FaultRecord{.node = {}, .detail = fmt::format("upgraded{}; downgraded{}", up, back)};
}

}  // namespace cairn::jepsen
