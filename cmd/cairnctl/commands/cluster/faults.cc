// The commands that inject faults into a local cluster, and heal it.

#include <fmt/format.h>

#include <chrono>
#include <string>

#include "cmd/cairnctl/launcher/launcher_command.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// The node that a command's argument names.
struct Victim {
  LaunchedCluster cluster;
  int node = 0;
  NodeState state;
};

absl::StatusOr<Victim> FindVictim(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_ASSIGN_OR_RETURN(const int node, launcher.NodeArgument(cluster));
  CAIRN_ASSIGN_OR_RETURN(const auto states, cluster.States());
  return Victim{.cluster = std::move(cluster), .node = node, .state = states.at(node)};
}

absl::Status RequireRunning(const Victim& victim) {
  if (victim.state.pid) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format("node {} is not running", victim.node));
}

absl::Status RequireFaultsFlag(const ClusterLauncher& launcher, const Victim& victim) {
  if (victim.cluster.layout().faults) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("this fault needs a cluster that was started with --faults, as by '{} && {}'",
                  launcher.Hint("down"), launcher.Hint("up --faults")));
}

void ReportFault(ClusterLauncher& launcher, const Victim& victim, std::string_view what) {
  launcher.PrintMessage(fmt::format("node {} at {} {}; '{}' ends that", victim.node,
                                    victim.cluster.layout().Endpoint(victim.node), what,
                                    launcher.Hint("heal")));
}

constexpr Usage kClusterKillUsage = {
    .path = "cluster kill",
    .arguments = "<node>",
    .summary = "Kills one local node with SIGKILL",
    .details = "The node is a number, `leader` or `follower`.",
    .examples = "cairnctl cluster kill leader",
};

absl::Status ClusterKill(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const Victim victim, FindVictim(launcher));
  CAIRN_RETURN_IF_ERROR(RequireRunning(victim));
  CAIRN_RETURN_IF_ERROR(victim.cluster.Kill(victim.node));
  launcher.PrintMessage(fmt::format("node {} killed (SIGKILL); '{}' brings it back", victim.node,
                                    launcher.Hint(fmt::format("restart {}", victim.node))));
  return absl::OkStatus();
}

constexpr Usage kClusterPauseUsage = {
    .path = "cluster pause",
    .arguments = "<node>",
    .summary = "Freezes one local node with SIGSTOP",
    .details =
        "The node is a number, `leader` or `follower`. Its connections stay open, and get no response.",
    .examples = "cairnctl cluster pause 2",
};

absl::Status ClusterPause(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const Victim victim, FindVictim(launcher));
  CAIRN_RETURN_IF_ERROR(RequireRunning(victim));
  CAIRN_RETURN_IF_ERROR(victim.cluster.Pause(victim.node));
  ReportFault(launcher, victim, "is paused (SIGSTOP)");
  return absl::OkStatus();
}

constexpr Usage kClusterIsolateUsage = {
    .path = "cluster isolate",
    .arguments = "<node>",
    .summary = "Cuts one local node off from its peers",
    .details =
        "The node is a number, `leader` or `follower`. Traffic stops silently in both directions, while "
        "clients\n"
        "still reach the node. The cluster must have been started with --faults.",
    .examples = "cairnctl cluster isolate leader",
};

absl::Status ClusterIsolate(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(Victim victim, FindVictim(launcher));
  CAIRN_RETURN_IF_ERROR(RequireFaultsFlag(launcher, victim));
  victim.state.faults.set_isolated(true);
  CAIRN_RETURN_IF_ERROR(victim.cluster.SetFaults(victim.node, victim.state.faults));
  ReportFault(launcher, victim, "is cut off from its peers");
  return absl::OkStatus();
}

constexpr Usage kClusterSlowUsage = {
    .path = "cluster slow",
    .arguments = "<node>",
    .summary = "Delays the peer links or the disk of one local node",
    .details =
        "The node is a number, `leader` or `follower`. A delay replaces the node's earlier one of that "
        "kind.\n"
        "The cluster must have been started with --faults.",
    .examples = "cairnctl cluster slow 3 --link 50ms --disk 200ms",
};

struct ClusterSlowFlags {
  std::chrono::milliseconds link{0};
  std::chrono::milliseconds disk{0};
  LauncherFlags launcher;

  void AddTo(FlagSet& flags) {
    flags.Add("link", &link, "added to each message to or from a peer, so twice to a round trip")
        .Add("disk", &disk, "added to each fsync");
    launcher.AddTo(flags);
  }
};

absl::Status ClusterSlow(ClusterLauncher& launcher, const ClusterSlowFlags& flags) {
  const bool has_link = launcher.context().flags().IsSet("link");
  const bool has_disk = launcher.context().flags().IsSet("disk");
  const auto [least, most] = std::minmax(flags.link, flags.disk);
  if ((!has_link && !has_disk) || least.count() < 0 || most > std::chrono::hours(1))
    return BadArguments("give --link, --disk or both, each a time of up to 1h, such as 50ms");
  CAIRN_ASSIGN_OR_RETURN(Victim victim, FindVictim(launcher));
  CAIRN_RETURN_IF_ERROR(RequireFaultsFlag(launcher, victim));
  v1::NodeFaults& faults = victim.state.faults;
  if (has_link) faults.set_link_ms(static_cast<std::uint32_t>(flags.link.count()));
  if (has_disk) faults.set_disk_ms(static_cast<std::uint32_t>(flags.disk.count()));
  CAIRN_RETURN_IF_ERROR(victim.cluster.SetFaults(victim.node, faults));
  ReportFault(launcher, victim,
              fmt::format("takes {} ms more for each message and {} ms more for each sync", faults.link_ms(),
                          faults.disk_ms()));
  return absl::OkStatus();
}

absl::Status RunClusterSlow(CommandContext& context, const Arguments& arguments,
                            const ClusterSlowFlags& flags) {
  return ClusterLauncher(context, arguments, flags.launcher)
      .Run(kClusterSlowUsage, [&](ClusterLauncher& launcher) { return ClusterSlow(launcher, flags); });
}

constexpr Usage kClusterHealUsage = {
    .path = "cluster heal",
    .arguments = "[node]",
    .summary = "Ends the faults of the local cluster, or of one node",
    .details =
        "Reconnects, resumes and speeds up the nodes, and starts those that are stopped. Then it waits "
        "until\n"
        "they serve, unless the remaining faults leave no majority.",
    .examples = "cairnctl cluster heal",
};

absl::Status ClusterHeal(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  std::optional<int> only;
  if (!launcher.arguments().empty()) {
    CAIRN_ASSIGN_OR_RETURN(only, launcher.NodeArgument(cluster));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto states, cluster.States());
  for (const auto& [node, state] : states) {
    if (only.value_or(node) != node) continue;
    CAIRN_RETURN_IF_ERROR(cluster.EndFaults(node, state));
    if (!state.pid) CAIRN_RETURN_IF_ERROR(cluster.Restart(node));
  }
  CAIRN_RETURN_IF_ERROR(cluster.WaitUntilServing());
  launcher.PrintMessage(only ? fmt::format("node {} has no faults", *only) : "no faults are in force");
  return absl::OkStatus();
}

}  // namespace

constexpr CliCommand kClusterKillCommand = LauncherCommand<kClusterKillUsage, ClusterKill>();
constexpr CliCommand kClusterPauseCommand = LauncherCommand<kClusterPauseUsage, ClusterPause>();
constexpr CliCommand kClusterIsolateCommand = LauncherCommand<kClusterIsolateUsage, ClusterIsolate>();
constexpr CliCommand kClusterSlowCommand = {kClusterSlowUsage, WithFlags<ClusterSlowFlags, RunClusterSlow>};
constexpr CliCommand kClusterHealCommand = LauncherCommand<kClusterHealUsage, ClusterHeal>();

}  // namespace cairn::ctl
