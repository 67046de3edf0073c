// The commands that show and stop a local cluster, and restart its nodes.

#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <optional>
#include <string>

#include "cmd/cairnctl/launcher/launcher_command.h"
#include "jepsen/cluster/clients.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kClusterStatusUsage = {
    .path = "cluster status",
    .arguments = "",
    .summary = "Shows which local nodes run, their faults, and which one leads",
    .details =
        "Exits with 1 if a node is stopped or does not respond. -w json prints what `endpoint status` does.",
    .examples = "cairnctl cluster status",
};

std::string DescribeFaults(const NodeState& state) {
  std::string text = state.paused ? ", paused" : "";
  if (state.faults.isolated()) text += ", isolated";
  if (state.faults.link_ms() > 0)
    text += fmt::format(", links {} ms slower each way", state.faults.link_ms());
  if (state.faults.disk_ms() > 0) text += fmt::format(", syncs {} ms slower", state.faults.disk_ms());
  return text;
}

absl::Status ClusterStatus(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_ASSIGN_OR_RETURN(const auto states, cluster.States());
  int silent = 0;
  bool has_faults = false;
  for (const auto& [node, state] : states) {
    const std::string faults = DescribeFaults(state);
    launcher.PrintMessage(state.pid ? fmt::format("node {}: running, pid {}{}", node, *state.pid, faults)
                                    : fmt::format("node {}: stopped ('{}' starts it){}", node,
                                                  launcher.Hint(fmt::format("restart {}", node)), faults));
    if (!state.responds()) ++silent;
    has_faults = has_faults || !faults.empty();
  }
  if (has_faults) launcher.PrintMessage(fmt::format("'{}' ends these faults", launcher.Hint("heal")));
  if (cluster.layout().regions)
    launcher.PrintMessage(fmt::format("regions: {} ms apart", kRegionRoundTripMs));
  launcher.ShowEndpointStatus(cluster);
  if (silent == 0) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("{} of {} nodes stopped or paused", silent, states.size()));
}

constexpr Usage kClusterDownUsage = {
    .path = "cluster down",
    .arguments = "",
    .summary = "Stops the local cluster and keeps its data",
    .details = "Sends SIGTERM, and SIGKILL to a node that has not exited after 20 s.",
    .examples = "cairnctl cluster down",
};

absl::Status ClusterDown(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> layout, launcher.StoredLayout());
  if (layout) CAIRN_RETURN_IF_ERROR(launcher.ClusterOf(*layout).Down());
  launcher.PrintMessage(layout ? "stopped; the data is still in " + layout->data.string()
                               : "nothing is running");
  return absl::OkStatus();
}

constexpr Usage kClusterEnvUsage = {
    .path = "cluster env",
    .arguments = "",
    .summary = "Prints shell commands that point cairnctl and etcdctl at the local cluster",
    .details =
        "They also unset the logins and certificates of other clusters. For a --secure cluster they select\n"
        "the root certificate, which may do everything; `cert issue` makes limited ones.",
    .examples = "eval \"$(cairnctl cluster env)\"",
};

absl::Status ClusterEnv(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  for (const char* prefix : {"CAIRNCTL", "ETCDCTL"}) {
    launcher.Print(fmt::format(
        "unset {0}_ENDPOINTS {0}_DISCOVERY_SRV {0}_CACERT {0}_CERT {0}_KEY {0}_USER {0}_PASSWORD", prefix));
  }
  const ClusterLayout& layout = cluster.layout();
  launcher.Print(fmt::format("export {}={}", jepsen::kClusterDirectoryVariable,
                             kv::ShellWord(layout.directory.string())));
  std::vector<const char*> prefixes = {"CAIRNCTL"};
  // etcdctl rejects a flag whose variable is set, so it gets none where its defaults reach the cluster.
  if (layout.secure || layout.port != ClusterLayout().port) prefixes.push_back("ETCDCTL");
  const kv::client::TlsOptions files = cluster.ClientOptions({}).tls.options;
  for (const char* prefix : prefixes) {
    launcher.Print(fmt::format("export {}_ENDPOINTS={}", prefix, layout.Endpoints()));
    if (!layout.secure) continue;
    launcher.Print(fmt::format("export {0}_CACERT={1} {0}_CERT={2} {0}_KEY={3}", prefix,
                               kv::ShellWord(files.ca_file), kv::ShellWord(files.cert_file),
                               kv::ShellWord(files.key_file)));
  }
  return absl::OkStatus();
}

constexpr Usage kClusterRestartUsage = {
    .path = "cluster restart",
    .arguments = "<node>",
    .summary = "Stops one local node if it runs, and starts it",
    .details = "The node is a number, `leader` or `follower`. Does not wait until it serves.",
    .examples = "cairnctl cluster restart 1",
};

absl::Status ClusterRestart(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_RETURN_IF_ERROR(cluster.Supervise());
  CAIRN_ASSIGN_OR_RETURN(const int node, launcher.NodeArgument(cluster));
  return cluster.Restart(node);
}

constexpr Usage kClusterLogsUsage = {
    .path = "cluster logs",
    .arguments = "<node>",
    .summary = "Prints the log of one local node",
    .details =
        "The node is a number, `leader` or `follower`. The file is nodeN/log in the cluster's directory.",
    .examples = "cairnctl cluster logs 1",
};

absl::Status ClusterLogs(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_ASSIGN_OR_RETURN(const int node, launcher.NodeArgument(cluster));
  const std::string path = cluster.layout().Node(node).log.string();
  std::ifstream log(path);
  for (std::string line; std::getline(log, line);) launcher.Print(line);
  if (log.eof()) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot read {}: {}", path, ErrnoText(errno)));
}

}  // namespace

constexpr CliCommand kClusterStatusCommand = LauncherCommand<kClusterStatusUsage, ClusterStatus>();
constexpr CliCommand kClusterDownCommand = LauncherCommand<kClusterDownUsage, ClusterDown>();
constexpr CliCommand kClusterEnvCommand = LauncherCommand<kClusterEnvUsage, ClusterEnv>();
constexpr CliCommand kClusterRestartCommand = LauncherCommand<kClusterRestartUsage, ClusterRestart>();
constexpr CliCommand kClusterLogsCommand = LauncherCommand<kClusterLogsUsage, ClusterLogs>();

}  // namespace cairn::ctl
