// The commands that start a local cluster: `cluster up` and `cluster run`.

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>

#include "cmd/cairnctl/cli/guarded_command.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/launcher/launcher_command.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "cmd/cairnctl/launcher/supervisor_socket.h"
#include "cmd/cairnctl/launcher/throwaway.h"
#include "cmd/cairnctl/output/go_text.h"
#include "jepsen/cluster/clients.h"
#include "jepsen/cluster/node_group.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

struct NewClusterFlags {
  ClusterLayout layout;
  std::string snapshot;

  void AddTo(FlagSet& flags) {
    flags.Add("nodes", &layout.nodes, "number of nodes, 1 to 5")
        .Add("faults", &layout.faults, "allow `cluster isolate` and `cluster slow`, at some cost in speed")
        .Add("secure", &layout.secure, "mutual TLS on all ports, and authentication")
        .Add("self-managed", &layout.self_managed,
             "a node without its data replaces itself, and `cluster resize` works")
        .Add("regions", &layout.regions, "a round trip of 60 ms between the nodes")
        .Add("snapshot", &snapshot, "start a new cluster with the data of this snapshot or backup");
  }
};

constexpr Usage kClusterUpUsage = {
    .path = "cluster up",
    .arguments = "",
    .summary = "Starts a local cluster in the background",
    .details =
        "Runs the cairnd beside this program, or else the one on PATH, and waits until the nodes serve.\n"
        "Node 1 has the client port --port, node N has N * 10000 + --port, and the peer ports are one\n"
        "higher, all on 127.0.0.1. Running nodes and existing data are kept. A flag that is not given stays "
        "as\n"
        "at the last start; --secure=false, for example, turns one off. All but `resize` ignore\n"
        "--endpoints and the global TLS flags. For the status page of a --secure cluster, add a user with a\n"
        "password, and import certs/ca.crt and a client.p12 into the browser, as in the last examples.\n"
        "Without --dir and --port, commands find this cluster unless a flag, a variable or a context names "
        "another.",
    .examples =
        "cairnctl cluster up\n"
        "cairnctl cluster up --dir copy --port 0 --snapshot backup.db   on free ports, with that data\n"
        "cairnctl cluster up --secure --dir second --port 2479   a second cluster\n"
        "cairnctl user add admin && cairnctl user grant-role admin root\n"
        "cairnctl cert issue browser --dir \"$(dirname \"$CAIRNCTL_CACERT\")\"   a certificate without "
        "permissions\n"
        "openssl pkcs12 -export -in browser.crt -inkey browser.key -out client.p12   in that directory",
};

struct ClusterUpFlags {
  NewClusterFlags cluster;
  std::string data;
  LauncherFlags launcher;

  void AddTo(FlagSet& flags) {
    cluster.AddTo(flags);
    flags.Add("data", &data, "directory of the nodes' data; empty: inside --dir");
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

// Peer URLs are part of the data, so the two schemes do not share a directory.
absl::StatusOr<std::filesystem::path> DefaultDataOf(const ClusterLayout& layout) {
  return ResolvedPath(layout.directory / (layout.secure ? "data-secure" : "data"));
}

// Changes `previous` by the flags that are given.
absl::StatusOr<ClusterLayout> WantedLayout(const ClusterLauncher& launcher, const ClusterUpFlags& flags,
                                           const std::optional<ClusterLayout>& previous) {
  const FlagSet& given = launcher.context().flags();
  const ClusterLayout& asked = flags.cluster.layout;
  ClusterLayout layout =
      previous.value_or(ClusterLayout{.directory = launcher.directory(), .token = jepsen::NewClusterToken()});
  const bool has_default_data = !previous || previous->data == DefaultDataOf(*previous).value_or("");
  if (given.IsSet("nodes")) layout.nodes = asked.nodes;
  if (given.IsSet("faults")) layout.faults = asked.faults;
  if (given.IsSet("secure")) layout.secure = asked.secure;
  if (given.IsSet("self-managed")) layout.self_managed = asked.self_managed;
  if (given.IsSet("regions")) layout.regions = asked.regions;
  if (given.IsSet("data") || has_default_data) {
    CAIRN_ASSIGN_OR_RETURN(layout.data,
                           flags.data.empty() ? DefaultDataOf(layout) : ResolvedPath(flags.data));
  }
  CAIRN_ASSIGN_OR_RETURN(std::optional<ClusterLayout> of_data, layout.LoadFromData());
  if (previous && previous->data != layout.data) layout.token = jepsen::NewClusterToken();
  if (previous && previous->data == layout.data) of_data = previous;
  if (of_data) layout.token = of_data->token;
  if (given.IsSet("port") && flags.launcher.port != layout.port) {
    // Several members know each other by their ports.
    const bool keeps_ports =
        of_data && (flags.launcher.port == 0 ? layout.MembersInData() > 1 || !of_data->picked_ports.empty()
                                             : flags.launcher.port == of_data->port);
    layout.port = keeps_ports ? of_data->port : flags.launcher.port;
    layout.picked_ports = keeps_ports ? of_data->picked_ports : std::vector<std::uint16_t>();
  }
  CAIRN_RETURN_IF_ERROR(layout.Validate());
  return layout;
}

absl::Status TakeOverFrom(ClusterLauncher& launcher, const ClusterLayout& previous,
                          const ClusterLayout& wanted) {
  if (wanted == previous) return absl::OkStatus();
  const LaunchedCluster cluster = launcher.ClusterOf(previous);
  CAIRN_ASSIGN_OR_RETURN(const auto supervisor, CallSupervisor(previous.directory));
  if (supervisor && supervisor->throwaway())
    return absl::FailedPreconditionError(
        "the cluster of `cluster run` keeps its flags; give --dir for another");
  if (!cluster.RunningNodes().empty()) {
    return absl::FailedPreconditionError(
        fmt::format("a cluster of {} nodes with data in {} is up with other flags; '{}' stops it first",
                    previous.nodes, previous.data.string(), launcher.Hint("down")));
  }
  CAIRN_RETURN_IF_ERROR(wanted.CheckChangeFrom(previous));
  return cluster.Down();  // The supervisor of killed nodes still runs.
}

void ReportKeptFlags(ClusterLauncher& launcher, const ClusterLayout& layout) {
  const FlagSet& given = launcher.context().flags();
  std::string kept = layout.nodes == ClusterLayout().nodes || given.IsSet("nodes")
                         ? ""
                         : fmt::format(" --nodes {}", layout.nodes);
  for (const auto& [name, is_on] :
       {std::pair("faults", layout.faults), std::pair("secure", layout.secure),
        std::pair("self-managed", layout.self_managed), std::pair("regions", layout.regions)}) {
    if (is_on && !given.IsSet(name)) kept += fmt::format(" --{}", name);
  }
  if (!kept.empty()) launcher.PrintMessage("as at the last start:" + kept);
}

absl::Status ClusterUp(ClusterLauncher& launcher, const ClusterUpFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(std::optional<ClusterLayout> previous, launcher.StoredLayout());
  CAIRN_RETURN_IF_ERROR(WantedLayout(launcher, flags, previous).status());  // Bad flags create nothing.
  if (const std::string& file = flags.cluster.snapshot; !file.empty() && access(file.c_str(), R_OK) != 0)
    return absl::ErrnoToStatus(errno, "cannot read " + file);
  CAIRN_RETURN_IF_ERROR(EnsureDirectory(launcher.directory()));
  CAIRN_RETURN_IF_ERROR(launcher.LockDirectory());
  CAIRN_ASSIGN_OR_RETURN(previous, launcher.StoredLayout());
  CAIRN_ASSIGN_OR_RETURN(const ClusterLayout wanted, WantedLayout(launcher, flags, previous));
  if (previous) CAIRN_RETURN_IF_ERROR(TakeOverFrom(launcher, *previous, wanted));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> of_data, wanted.LoadFromData());
  if (of_data) CAIRN_RETURN_IF_ERROR(wanted.CheckChangeFrom(*of_data));
  if (previous && previous->data != wanted.data) {
    launcher.PrintMessage(
        fmt::format("the previous cluster's data stays in {}; --data selects it", previous->data.string()));
  }

  ReportKeptFlags(launcher, wanted);
  LaunchedCluster cluster = launcher.ClusterOf(wanted);
  CAIRN_RETURN_IF_ERROR(cluster.Supervise());
  CAIRN_RETURN_IF_ERROR(cluster.Up(flags.cluster.snapshot));
  cluster.ReportVersions();
  if (cluster.NeedsPassword()) {
    launcher.PrintMessage("authentication is enabled; clients need --user");
  } else {
    launcher.ShowEndpointStatus(cluster);
  }
  WarnIfContextInUse(launcher.context());
  if (launcher.wrapped()) return absl::OkStatus();
  const ClusterLayout& layout = cluster.layout();
  launcher.PrintMessage(fmt::format("data:        {}", layout.data.string()));
  launcher.PrintMessage(fmt::format("status page: {}/ui", layout.Url(layout.client_port(1))));
  launcher.PrintMessage(fmt::format("to connect:  eval \"$({})\"", launcher.Hint("env")));
  launcher.PrintMessage(fmt::format("to stop:     {}", launcher.Hint("down")));
  return absl::OkStatus();
}

absl::Status RunClusterUp(CommandContext& context, const Arguments& arguments, const ClusterUpFlags& flags) {
  return ClusterLauncher(context, arguments, flags.launcher)
      .Run(kClusterUpUsage, [&](ClusterLauncher& launcher) { return ClusterUp(launcher, flags); });
}

constexpr Usage kClusterRunUsage = {
    .path = "cluster run",
    .arguments = "-- <command> [arg ...]",
    .summary = "Runs a command with a throwaway cluster",
    .details =
        "Starts a cluster on free ports in $TMPDIR, and runs the command with the variables of cairnctl and\n"
        "etcdctl, such as ETCDCTL_ENDPOINTS. There, the other `cluster` commands act on this cluster. "
        "Signals\n"
        "go to the command, and its exit code is returned. Then the cluster, its files and the command's\n"
        "remaining processes are removed, even if cairnctl was killed.",
    .examples =
        "cairnctl cluster run -- pytest\n"
        "cairnctl cluster run --faults -- sh -c 'cairnctl cluster isolate leader && cairnctl cluster status'",
};

// Sets `fatal_signal` to the signal that cairnctl has received and should die of, if any.
absl::Status RunBesideCluster(CommandContext& context, const Arguments& arguments,
                              const NewClusterFlags& flags, int& fatal_signal) {
  CAIRN_ASSIGN_OR_RETURN(const auto throwaway, ThrowawayCluster::Create(flags.layout));
  // The guard inherits the lifeline, so the cluster outlasts all processes of the command.
  CAIRN_ASSIGN_OR_RETURN(const auto command,
                         GuardedCommand::Prepare({.command = arguments,
                                                  .ends_leftovers = true,
                                                  .kill_after = std::chrono::seconds(5),
                                                  .kill_orphan_after = std::chrono::seconds(1),
                                                  .heartbeat_timeout = std::chrono::years(1)}));
  const InterruptHandler interrupt({SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2},
                                   [&](const siginfo_t& signal) { command->Forward(signal); });
  const ClusterLayout& layout = throwaway->layout();
  const LaunchedCluster cluster(layout, [](const std::string&) {});  // The output is the command's.
  if (absl::Status up = cluster.Up(flags.snapshot, interrupt.token()); !up.ok()) {
    fatal_signal = interrupt.last_signal();
    return fatal_signal != 0 ? ExitWith(128 + fatal_signal) : up;
  }
  const std::vector<std::string> variables =
      jepsen::ClientVariables(layout.Endpoints(), cluster.ClientOptions({}).tls.options, layout.directory);
  const absl::StatusOr<GuardedCommand::Result> ran = command->Run(variables);
  if (!ran.ok()) {
    context.Report(ran.status()).IgnoreError();
    return ExitWith(127);  // As a shell does, so that it does not look like a failed test.
  }
  const GuardedCommand::Result& result = *ran;
  if (result.exit.signal == interrupt.last_signal()) fatal_signal = result.exit.signal;
  return result.exit.code == 0 ? absl::OkStatus() : ExitWith(result.exit.code);
}

absl::Status RunClusterRun(CommandContext& context, const Arguments& arguments, NewClusterFlags& flags) {
  if (arguments.empty()) return BadArguments("cluster run takes a command, as in `cluster run -- make test`");
  flags.layout.port = 0;
  CAIRN_RETURN_IF_ERROR(flags.layout.Validate());
  int fatal_signal = 0;
  absl::Status result = RunBesideCluster(context, arguments, flags, fatal_signal);
  // A shell leaves a loop only if the process has died of the signal.
  if (fatal_signal == SIGINT || fatal_signal == SIGTERM) DieOf(fatal_signal);
  return result;
}

}  // namespace

constexpr CliCommand kClusterUpCommand = {kClusterUpUsage, WithFlags<ClusterUpFlags, RunClusterUp>};
constexpr CliCommand kClusterRunCommand = {kClusterRunUsage, WithFlags<NewClusterFlags, RunClusterRun>};

}  // namespace cairn::ctl
