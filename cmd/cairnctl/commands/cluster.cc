#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <optional>
#include <string>

#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/launcher/launcher_command.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kClusterUpUsage = {
    .path = "cluster up",
    .arguments = "",
    .summary = "Starts a local cluster in the background",
    .details =
        "Runs the cairnd beside this program, or else the one on PATH, and waits until every node serves.\n"
        "Node 1 has the client port --port, node N has N * 10000 + --port, and the peer ports are one\n"
        "higher, all on 127.0.0.1. Running nodes and existing data are kept. All but `resize` ignore\n"
        "--endpoints and the global TLS flags. For the status page of a --secure cluster, add a user with a\n"
        "password, and import certs/ca.crt and a client.p12 into the browser, as in the last examples.\n"
        "Without --dir and --port, commands find this cluster unless a flag, a variable or a context names "
        "another.",
    .examples =
        "cairnctl cluster up\n"
        "cairnctl cluster up --secure --dir second --port 2479   a second cluster\n"
        "cairnctl user add admin && cairnctl user grant-role admin root\n"
        "cairnctl cert issue browser --dir \"$(dirname \"$CAIRNCTL_CACERT\")\"   a certificate without "
        "permissions\n"
        "openssl pkcs12 -export -in browser.crt -inkey browser.key -out client.p12   in that directory",
};

struct ClusterUpFlags {
  ClusterLayout layout;
  std::string data;
  LauncherFlags launcher;

  void AddTo(FlagSet& flags) {
    flags.Add("nodes", &layout.nodes, "number of nodes, 1 to 5")
        .Add("data", &data, "directory of the nodes' data; empty: inside --dir")
        .Add("secure", &layout.secure, "mutual TLS on all ports, and authentication")
        .Add("self-managed", &layout.self_managed,
             "a node without its data replaces itself, and `cluster resize` works")
        .Add("regions", &layout.regions, "a round trip of 60 ms between the nodes; needs cairn-torture");
    launcher.AddTo(flags);
  }
};

// The next commands are meant for the new cluster, but a forgotten context may send them to production.
void WarnIfContextInUse(CommandContext& context) {
  const std::string& named = context.options().context;
  const std::string name = named.empty() ? ContextFile::Load().value_or(ContextFile()).current : named;
  if (name.empty()) return;
  context.Err(fmt::format("Warning: commands without endpoints go to the context {}; `{}` ends that\n",
                          Quoted(name),
                          named.empty() ? "cairnctl context use --none" : "unset CAIRNCTL_CONTEXT"));
}

absl::Status TakeOverFrom(ClusterLauncher& launcher, const ClusterLayout& previous, ClusterUpFlags& flags) {
  flags.layout.port = launcher.PortOr(previous.port);
  CAIRN_RETURN_IF_ERROR(flags.layout.Validate());
  if (flags.layout == previous) return absl::OkStatus();
  const LaunchedCluster cluster = launcher.ClusterOf(previous);
  if (!cluster.RunningNodes().empty()) {
    return absl::FailedPreconditionError(
        fmt::format("a cluster of {} nodes with data in {} is up; '{}' stops it first", previous.nodes,
                    previous.data.string(), launcher.Hint("down")));
  }
  CAIRN_RETURN_IF_ERROR(flags.layout.CheckChangeFrom(previous));
  return cluster.Down();  // The previous proxy may still run.
}

absl::Status ClusterUp(ClusterLauncher& launcher, ClusterUpFlags& flags) {
  flags.layout.directory = launcher.directory();
  flags.layout.port = launcher.PortOr(flags.layout.port);
  CAIRN_RETURN_IF_ERROR(flags.layout.Validate());
  // Peer URLs are part of the data, so the two schemes do not share a directory.
  if (flags.data.empty())
    flags.data = (launcher.directory() / (flags.layout.secure ? "data-secure" : "data")).string();
  CAIRN_ASSIGN_OR_RETURN(flags.layout.data, ResolvedPath(flags.data));
  CAIRN_RETURN_IF_ERROR(EnsureDirectory(launcher.directory()));
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> previous, launcher.StoredLayout());
  if (previous) CAIRN_RETURN_IF_ERROR(TakeOverFrom(launcher, *previous, flags));
  CAIRN_RETURN_IF_ERROR(flags.layout.CheckAgainstData());
  if (previous && previous->data != flags.layout.data) {
    launcher.PrintMessage(
        fmt::format("the previous cluster's data stays in {}; --data selects it", previous->data.string()));
  }

  const LaunchedCluster cluster = launcher.ClusterOf(flags.layout);
  CAIRN_RETURN_IF_ERROR(cluster.Up());
  cluster.ReportVersions();
  if (cluster.NeedsPassword()) {
    launcher.PrintMessage("authentication is enabled; clients need --user");
  } else {
    launcher.ShowEndpointStatus(cluster);
  }
  WarnIfContextInUse(launcher.context());
  if (launcher.wrapped()) return absl::OkStatus();
  launcher.PrintMessage(fmt::format("data:        {}", flags.layout.data.string()));
  launcher.PrintMessage(fmt::format("status page: {}/ui", flags.layout.Url(flags.layout.client_port(1))));
  launcher.PrintMessage(fmt::format("to connect:  eval \"$({})\"", launcher.Hint("env")));
  launcher.PrintMessage(fmt::format("to stop:     {}", launcher.Hint("down")));
  return absl::OkStatus();
}

absl::Status RunClusterUp(CommandContext& context, const Arguments& arguments, ClusterUpFlags& flags) {
  return ClusterLauncher(context, arguments, flags.launcher)
      .Run(kClusterUpUsage, [&](ClusterLauncher& launcher) { return ClusterUp(launcher, flags); });
}

constexpr Usage kClusterStatusUsage = {
    .path = "cluster status",
    .arguments = "",
    .summary = "Shows which local nodes run, and which one leads",
    .details =
        "Exits with 1 if a node is stopped or does not respond. -w json prints what `endpoint status` does.",
    .examples = "cairnctl cluster status",
};

absl::Status ClusterStatus(ClusterLauncher& launcher) {
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  const ClusterLayout& layout = cluster.layout();
  int stopped = 0;
  for (int node = 1; node <= layout.nodes; ++node) {
    if (const auto pid = layout.Node(node).RunningPid()) {
      launcher.PrintMessage(fmt::format("node {}: running, pid {}", node, *pid));
    } else {
      launcher.PrintMessage(fmt::format("node {}: stopped ('{}' starts it)", node,
                                        launcher.Hint(fmt::format("restart {}", node))));
      ++stopped;
    }
  }
  if (const auto pid = layout.Proxy().RunningPid()) {
    launcher.PrintMessage(
        fmt::format("regions: {} ms apart, through the proxy with pid {}", kRegionRoundTripMs, *pid));
  } else if (layout.regions) {
    launcher.PrintMessage(
        fmt::format("regions: the proxy is stopped ('{}' starts it)", launcher.Hint("up --regions")));
  }
  launcher.ShowEndpointStatus(cluster);
  if (stopped == 0) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("{} of {} nodes stopped", stopped, layout.nodes));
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
    .summary = "Prints shell commands that point cairnctl at the local cluster",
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
  launcher.Print("export CAIRNCTL_ENDPOINTS=" + cluster.layout().Endpoints());
  if (!cluster.layout().secure) return absl::OkStatus();
  const kv::client::TlsOptions files = cluster.ClientOptions({}).tls.options;
  launcher.Print(fmt::format("export CAIRNCTL_CACERT={} CAIRNCTL_CERT={} CAIRNCTL_KEY={}",
                             kv::ShellWord(files.ca_file), kv::ShellWord(files.cert_file),
                             kv::ShellWord(files.key_file)));
  return absl::OkStatus();
}

constexpr Usage kClusterKillUsage = {
    .path = "cluster kill",
    .arguments = "<node>",
    .summary = "Kills one local node with SIGKILL",
    .details = "",
    .examples = "cairnctl cluster kill 1",
};

absl::Status ClusterKill(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_ASSIGN_OR_RETURN(const int node, launcher.NodeArgument(cluster));
  CAIRN_RETURN_IF_ERROR(cluster.Kill(node));
  launcher.PrintMessage(fmt::format("node {} killed (SIGKILL); '{}' brings it back", node,
                                    launcher.Hint(fmt::format("restart {}", node))));
  return absl::OkStatus();
}

constexpr Usage kClusterRestartUsage = {
    .path = "cluster restart",
    .arguments = "<node>",
    .summary = "Stops one local node if it runs, and starts it",
    .details = "Does not wait until the node serves.",
    .examples = "cairnctl cluster restart 1",
};

absl::Status ClusterRestart(ClusterLauncher& launcher) {
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(const LaunchedCluster cluster, launcher.StoredCluster());
  CAIRN_ASSIGN_OR_RETURN(const int node, launcher.NodeArgument(cluster));
  return cluster.Restart(node);
}

constexpr Usage kClusterLogsUsage = {
    .path = "cluster logs",
    .arguments = "<node>",
    .summary = "Prints the log of one local node",
    .details = "The file is nodeN/log in the cluster's directory.",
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

template <const Usage& kUsage, auto kAction>
absl::Status RunWithLauncher(CommandContext& context, const Arguments& arguments,
                             const LauncherFlags& flags) {
  return ClusterLauncher(context, arguments, flags).Run(kUsage, kAction);
}

// A command that has only the launcher's flags.
template <const Usage& kUsage, auto kAction>
constexpr CliCommand LauncherCommand() {
  return {kUsage, WithFlags<LauncherFlags, RunWithLauncher<kUsage, kAction>>};
}

}  // namespace

constexpr CliCommand kClusterUpCommand = {kClusterUpUsage, WithFlags<ClusterUpFlags, RunClusterUp>};
constexpr CliCommand kClusterStatusCommand = LauncherCommand<kClusterStatusUsage, ClusterStatus>();
constexpr CliCommand kClusterDownCommand = LauncherCommand<kClusterDownUsage, ClusterDown>();
constexpr CliCommand kClusterEnvCommand = LauncherCommand<kClusterEnvUsage, ClusterEnv>();
constexpr CliCommand kClusterKillCommand = LauncherCommand<kClusterKillUsage, ClusterKill>();
constexpr CliCommand kClusterRestartCommand = LauncherCommand<kClusterRestartUsage, ClusterRestart>();
constexpr CliCommand kClusterLogsCommand = LauncherCommand<kClusterLogsUsage, ClusterLogs>();

}  // namespace cairn::ctl
