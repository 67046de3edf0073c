#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <memory>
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

class ClusterUpCommand final : public LauncherCommand {
 public:
  ClusterUpCommand() : LauncherCommand(kClusterUpUsage) {}

  void AddFlags(FlagSet& flags) override {
    flags.Add("nodes", &layout_.nodes, "number of nodes, 1 to 5")
        .Add("data", &data_, "directory of the nodes' data; empty: inside --dir")
        .Add("secure", &layout_.secure, "mutual TLS on all ports, and authentication")
        .Add("self-managed", &layout_.self_managed,
             "a node without its data replaces itself, and `cluster resize` works")
        .Add("regions", &layout_.regions, "a round trip of 60 ms between the nodes; needs cairn-torture");
    LauncherCommand::AddFlags(flags);
  }

 private:
  absl::Status Execute() override {
    layout_.directory = directory();
    layout_.port = PortOr(layout_.port);
    CAIRN_RETURN_IF_ERROR(layout_.Validate());
    // Peer URLs are part of the data, so the two schemes do not share a directory.
    if (data_.empty()) data_ = (directory() / (layout_.secure ? "data-secure" : "data")).string();
    CAIRN_ASSIGN_OR_RETURN(layout_.data, ResolvedPath(data_));
    CAIRN_RETURN_IF_ERROR(EnsureDirectory(directory()));
    CAIRN_RETURN_IF_ERROR(LockDirectory());
    CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> previous, StoredLayout());
    if (previous) CAIRN_RETURN_IF_ERROR(TakeOverFrom(*previous));
    CAIRN_RETURN_IF_ERROR(layout_.CheckAgainstData());
    if (previous && previous->data != layout_.data) {
      PrintMessage(
          fmt::format("the previous cluster's data stays in {}; --data selects it", previous->data.string()));
    }

    const LocalCluster cluster = ClusterOf(layout_);
    CAIRN_RETURN_IF_ERROR(cluster.Up());
    cluster.ReportVersions();
    if (cluster.NeedsPassword()) {
      PrintMessage("authentication is enabled; clients need --user");
    } else {
      ShowEndpointStatus(cluster);
    }
    WarnIfContextInUse();
    if (wrapped()) return absl::OkStatus();
    PrintMessage(fmt::format("data:        {}", layout_.data.string()));
    PrintMessage(fmt::format("status page: {}/ui", layout_.Url(layout_.client_port(1))));
    PrintMessage(fmt::format("to connect:  eval \"$({})\"", Hint("env")));
    PrintMessage(fmt::format("to stop:     {}", Hint("down")));
    return absl::OkStatus();
  }

  // The next commands are meant for the new cluster, but a forgotten context may send them to production.
  void WarnIfContextInUse() {
    const std::string& named = context().options().context;
    const std::string name = named.empty() ? ContextFile::Load().value_or(ContextFile()).current : named;
    if (name.empty()) return;
    context().Err(fmt::format("Warning: commands without endpoints go to the context {}; `{}` ends that\n",
                              Quoted(name),
                              named.empty() ? "cairnctl context use --none" : "unset CAIRNCTL_CONTEXT"));
  }

  absl::Status TakeOverFrom(const ClusterLayout& previous) {
    layout_.port = PortOr(previous.port);
    CAIRN_RETURN_IF_ERROR(layout_.Validate());
    if (layout_ == previous) return absl::OkStatus();
    const LocalCluster cluster = ClusterOf(previous);
    if (!cluster.RunningNodes().empty()) {
      return absl::FailedPreconditionError(
          fmt::format("a cluster of {} nodes with data in {} is up; '{}' stops it first", previous.nodes,
                      previous.data.string(), Hint("down")));
    }
    CAIRN_RETURN_IF_ERROR(layout_.CheckChangeFrom(previous));
    return cluster.Down();  // Its proxy may still run.
  }

  ClusterLayout layout_;
  std::string data_;
};

constexpr Usage kClusterStatusUsage = {
    .path = "cluster status",
    .arguments = "",
    .summary = "Shows which local nodes run, and which one leads",
    .details =
        "Exits with 1 if a node is stopped or does not respond. -w json prints what `endpoint status` does.",
    .examples = "cairnctl cluster status",
};

class ClusterStatusCommand final : public LauncherCommand {
 public:
  ClusterStatusCommand() : LauncherCommand(kClusterStatusUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_ASSIGN_OR_RETURN(const LocalCluster cluster, StoredCluster());
    const ClusterLayout& layout = cluster.layout();
    int stopped = 0;
    for (int node = 1; node <= layout.nodes; ++node) {
      if (const auto pid = layout.Node(node).RunningPid()) {
        PrintMessage(fmt::format("node {}: running, pid {}", node, *pid));
      } else {
        PrintMessage(
            fmt::format("node {}: stopped ('{}' starts it)", node, Hint(fmt::format("restart {}", node))));
        ++stopped;
      }
    }
    if (const auto pid = layout.Proxy().RunningPid()) {
      PrintMessage(
          fmt::format("regions: {} ms apart, through the proxy with pid {}", kRegionRoundTripMs, *pid));
    } else if (layout.regions) {
      PrintMessage(fmt::format("regions: the proxy is stopped ('{}' starts it)", Hint("up --regions")));
    }
    ShowEndpointStatus(cluster);
    if (stopped == 0) return absl::OkStatus();
    return absl::UnavailableError(fmt::format("{} of {} nodes stopped", stopped, layout.nodes));
  }
};

constexpr Usage kClusterDownUsage = {
    .path = "cluster down",
    .arguments = "",
    .summary = "Stops the local cluster and keeps its data",
    .details = "Sends SIGTERM, and SIGKILL to a node that has not exited after 20 s.",
    .examples = "cairnctl cluster down",
};

class ClusterDownCommand final : public LauncherCommand {
 public:
  ClusterDownCommand() : LauncherCommand(kClusterDownUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_RETURN_IF_ERROR(LockDirectory());
    CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> layout, StoredLayout());
    if (layout) CAIRN_RETURN_IF_ERROR(ClusterOf(*layout).Down());
    PrintMessage(layout ? "stopped; the data is still in " + layout->data.string() : "nothing is running");
    return absl::OkStatus();
  }
};

constexpr Usage kClusterEnvUsage = {
    .path = "cluster env",
    .arguments = "",
    .summary = "Prints shell commands that point cairnctl at the local cluster",
    .details =
        "They also unset the logins and certificates of other clusters. For a --secure cluster they select\n"
        "the root certificate, which may do everything; `cert issue` makes limited ones.",
    .examples = "eval \"$(cairnctl cluster env)\"",
};

class ClusterEnvCommand final : public LauncherCommand {
 public:
  ClusterEnvCommand() : LauncherCommand(kClusterEnvUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_ASSIGN_OR_RETURN(const LocalCluster cluster, StoredCluster());
    for (const char* prefix : {"CAIRNCTL", "ETCDCTL"}) {
      Print(fmt::format("unset {0}_ENDPOINTS {0}_CACERT {0}_CERT {0}_KEY {0}_USER {0}_PASSWORD", prefix));
    }
    Print("export CAIRNCTL_ENDPOINTS=" + cluster.layout().Endpoints());
    if (!cluster.layout().secure) return absl::OkStatus();
    const kv::client::TlsOptions files = cluster.ClientOptions({}).tls.options;
    Print(fmt::format("export CAIRNCTL_CACERT={} CAIRNCTL_CERT={} CAIRNCTL_KEY={}",
                      kv::ShellWord(files.ca_file), kv::ShellWord(files.cert_file),
                      kv::ShellWord(files.key_file)));
    return absl::OkStatus();
  }
};

constexpr Usage kClusterKillUsage = {
    .path = "cluster kill",
    .arguments = "<node>",
    .summary = "Kills one local node with SIGKILL",
    .details = "",
    .examples = "cairnctl cluster kill 1",
};

class ClusterKillCommand final : public LauncherCommand {
 public:
  ClusterKillCommand() : LauncherCommand(kClusterKillUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_RETURN_IF_ERROR(LockDirectory());
    CAIRN_ASSIGN_OR_RETURN(const LocalCluster cluster, StoredCluster());
    CAIRN_ASSIGN_OR_RETURN(const int node, NodeArgument(cluster));
    CAIRN_RETURN_IF_ERROR(cluster.Kill(node));
    PrintMessage(fmt::format("node {} killed (SIGKILL); '{}' brings it back", node,
                             Hint(fmt::format("restart {}", node))));
    return absl::OkStatus();
  }
};

constexpr Usage kClusterRestartUsage = {
    .path = "cluster restart",
    .arguments = "<node>",
    .summary = "Stops one local node if it runs, and starts it",
    .details = "Does not wait until the node serves.",
    .examples = "cairnctl cluster restart 1",
};

class ClusterRestartCommand final : public LauncherCommand {
 public:
  ClusterRestartCommand() : LauncherCommand(kClusterRestartUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_RETURN_IF_ERROR(LockDirectory());
    CAIRN_ASSIGN_OR_RETURN(const LocalCluster cluster, StoredCluster());
    CAIRN_ASSIGN_OR_RETURN(const int node, NodeArgument(cluster));
    return cluster.Restart(node);
  }
};

constexpr Usage kClusterLogsUsage = {
    .path = "cluster logs",
    .arguments = "<node>",
    .summary = "Prints the log of one local node",
    .details = "The file is nodeN/log in the cluster's directory.",
    .examples = "cairnctl cluster logs 1",
};

class ClusterLogsCommand final : public LauncherCommand {
 public:
  ClusterLogsCommand() : LauncherCommand(kClusterLogsUsage) {}

 private:
  absl::Status Execute() override {
    CAIRN_ASSIGN_OR_RETURN(const LocalCluster cluster, StoredCluster());
    CAIRN_ASSIGN_OR_RETURN(const int node, NodeArgument(cluster));
    const std::string path = cluster.layout().Node(node).log.string();
    std::ifstream log(path);
    for (std::string line; std::getline(log, line);) Print(line);
    if (log.eof()) return absl::OkStatus();
    return absl::UnavailableError(fmt::format("cannot read {}: {}", path, ErrnoText(errno)));
  }
};

}  // namespace

std::unique_ptr<Command> NewClusterUpCommand() { return std::make_unique<ClusterUpCommand>(); }
std::unique_ptr<Command> NewClusterStatusCommand() { return std::make_unique<ClusterStatusCommand>(); }
std::unique_ptr<Command> NewClusterDownCommand() { return std::make_unique<ClusterDownCommand>(); }
std::unique_ptr<Command> NewClusterEnvCommand() { return std::make_unique<ClusterEnvCommand>(); }
std::unique_ptr<Command> NewClusterKillCommand() { return std::make_unique<ClusterKillCommand>(); }
std::unique_ptr<Command> NewClusterRestartCommand() { return std::make_unique<ClusterRestartCommand>(); }
std::unique_ptr<Command> NewClusterLogsCommand() { return std::make_unique<ClusterLogsCommand>(); }

}  // namespace cairn::ctl
