#include "cmd/cairnctl/launcher/local_cluster.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <thread>

#include "cmd/cairnctl/cli/auth_calls.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "cmd/cairnctl/launcher/supervisor.h"
#include "cmd/cairnctl/launcher/supervisor_socket.h"
#include "jepsen/cluster/command.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/mutual_tls.h"
#include "jepsen/cluster/ports.h"
#include "kv/client/server_error.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::chrono::seconds kLocalStartTimeout{30};
constexpr std::chrono::seconds kLocalStopTimeout{20};
constexpr std::chrono::milliseconds kServingPollInterval{5};
// In the data's directory while the nodes' directories are being restored.
constexpr char kRestoreMarker[] = "restoring";

// Name fragments of the environment variables that only tune a member.
constexpr std::array kInheritedSettings = {"_LOG_LEVEL",           "_LOG_FORMAT",   "_ENABLE_PPROF",
                                           "_DISTRIBUTED_TRACING", "_WARNING_",     "_HEARTBEAT_INTERVAL",
                                           "_ELECTION_TIMEOUT",    "_MEMORY_LIMIT", "_QUOTA_BACKEND_BYTES",
                                           "_AUTO_COMPACTION_",    "_MAX_"};

absl::Status KillDaemon(const Daemon& daemon) {
  CAIRN_RETURN_IF_ERROR(daemon.Signal(SIGKILL));
  if (daemon.WaitForExit(kLocalStopTimeout)) return absl::OkStatus();
  return absl::DeadlineExceededError(
      fmt::format("the process in {} survives SIGKILL", daemon.pid_file.string()));
}

// Takes the cairnd beside this program, or else the one on PATH.
v1::SupervisorRequest StartRequest() {
  v1::SupervisorRequest request;
  std::error_code error;
  const auto sibling = std::filesystem::read_symlink("/proc/self/exe", error).parent_path() / "cairnd";
  request.mutable_start()->set_program(access(sibling.c_str(), X_OK) == 0 ? sibling.string() : "cairnd");
  for (const auto& [name, value] : kv::ReadEnvironment()) {
    const auto matches = [&name](const char* part) { return name.contains(part); };
    if ((name.starts_with("ETCD_") || name.starts_with("CAIRN_")) &&
        std::ranges::any_of(kInheritedSettings, matches))
      request.mutable_start()->add_environment(fmt::format("{}={}", name, value));
  }
  return request;
}

// No node has run on what an unfinished restore has left.
absl::Status DiscardUnfinishedRestore(const ClusterLayout& layout) {
  std::error_code error;
  if (!std::filesystem::exists(layout.data / kRestoreMarker, error)) return absl::OkStatus();
  for (int node = 1; node <= kLocalNodesMax && !error; ++node)
    std::filesystem::remove_all(layout.ConfigOf(node).data, error);
  if (!error) std::filesystem::remove(layout.data / kRestoreMarker, error);
  if (!error) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot clear {}: {}", layout.data.string(), error.message()));
}

absl::Status NodeHasStopped(const ClusterLayout& layout, int node) {
  const Daemon daemon = layout.Node(node);
  return absl::UnavailableError(
      fmt::format("node {} stopped; {} ends with:\n{}", node, daemon.log.string(), daemon.LogTail()));
}

bool IsMissingLogin(const absl::Status& status) {
  return IsError(status, kv::client::ServerError::kUserEmpty);
}

absl::Status EnableCertificateLogin(kv::client::Auth& auth, const kv::client::CallOptions& options) {
  if (!auth.UserGet("root", options).ok())
    CAIRN_RETURN_IF_ERROR(auth.UserAdd("root", std::nullopt, options).status());
  return EnableAuthWithRootRole(auth, options);
}

}  // namespace

std::vector<int> LaunchedCluster::RunningNodes() const {
  std::vector<int> running;
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (layout_.Node(node).RunningPid()) running.push_back(node);
  }
  return running;
}

absl::StatusOr<std::map<int, NodeState>> LaunchedCluster::States() const {
  CAIRN_ASSIGN_OR_RETURN(const auto supervisor, CallSupervisor(layout_.directory));
  std::map<int, NodeState> states;
  for (int node = 1; node <= layout_.nodes; ++node) {
    NodeState& state = states[node];
    state.pid = layout_.Node(node).RunningPid();
    state.paused = layout_.Node(node).IsPaused();
    if (supervisor && node <= supervisor->faults_size()) state.faults = supervisor->faults(node - 1);
  }
  return states;
}

GlobalOptions LaunchedCluster::ClientOptions(const std::vector<int>& nodes) const {
  GlobalOptions options;
  options.endpoints.clear();
  for (const int node : nodes)
    options.endpoints += (options.endpoints.empty() ? "" : ",") + layout_.Endpoint(node);
  if (layout_.secure) options.tls.options = jepsen::RootCertificateIn(layout_.certificates());
  return options;
}

void LaunchedCluster::ReportVersions() const {
  for (const int node : RunningNodes()) {
    if (layout_.Node(node).IsPaused()) continue;
    CommandContext context(ClientOptions({node}));
    if (!context.PrepareClient().ok()) continue;
    // A node that was already running may be older than this program.
    const auto version = context.client().maintenance().Version(0, context.call_options());
    if (version.ok())
      report_(fmt::format("node{} at {} runs cairn {}", node, layout_.Endpoint(node), version->server()));
  }
}

bool LaunchedCluster::NeedsPassword() const {
  for (const int node : RunningNodes()) {
    if (layout_.Node(node).IsPaused()) continue;
    CommandContext context(ClientOptions({node}));
    if (!context.PrepareClient().ok()) return false;
    const absl::Status status = context.client().maintenance().Status(0, context.call_options()).status();
    if (status.ok() || IsMissingLogin(status)) return !status.ok();
  }
  return false;
}

absl::Status LaunchedCluster::Supervise() {
  CAIRN_ASSIGN_OR_RETURN(const auto running, CallSupervisor(layout_.directory));
  if (!running) CAIRN_RETURN_IF_ERROR(StartSupervisor(layout_, ClusterLifetime::kUntilDown).status());
  CAIRN_ASSIGN_OR_RETURN(layout_, layout_.Reload());
  return absl::OkStatus();
}

absl::Status LaunchedCluster::Ask(int node, v1::SupervisorRequest request) const {
  request.set_node(static_cast<std::uint32_t>(node));
  CAIRN_ASSIGN_OR_RETURN(const auto response, CallSupervisor(layout_.directory, request));
  return response ? absl::OkStatus() : absl::FailedPreconditionError("the cluster is not up");
}

absl::Status LaunchedCluster::Restore(const std::string& snapshot) const {
  CAIRN_RETURN_IF_ERROR(DiscardUnfinishedRestore(layout_));
  if (layout_.MembersInData() > 0 || !RunningNodes().empty()) {
    return absl::FailedPreconditionError(
        fmt::format("{} holds a cluster, which --snapshot would replace; give another --dir or --data",
                    layout_.data.string()));
  }
  std::vector<jepsen::NodeConfig> members;
  for (int node = 1; node <= layout_.nodes; ++node) members.push_back(layout_.ConfigOf(node));
  CAIRN_RETURN_IF_ERROR(WriteSmallFile(layout_.data / kRestoreMarker, snapshot));
  for (const jepsen::NodeConfig& member : members) {
    jepsen::ProcessOptions restore{
        .command = {"/proc/self/exe", "snapshot", "restore", "--initial-cluster-token=" + layout_.token},
        .log = layout_.directory / "restore.log"};
    restore.command.append_range(member.RestoreFlags(jepsen::InitialCluster(members)));
    restore.command.insert(restore.command.end(), {"--", snapshot});
    CAIRN_ASSIGN_OR_RETURN(const jepsen::CommandResult result, jepsen::RunCommand(restore, {}));
    if (result.end.ExitedWith(0)) continue;
    CAIRN_RETURN_IF_ERROR(DiscardUnfinishedRestore(layout_));
    return absl::FailedPreconditionError(
        fmt::format("`snapshot restore` {}:\n{}", result.end.description(), result.output));
  }
  if (unlink((layout_.data / kRestoreMarker).c_str()) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot finish the restore in " + layout_.data.string());
}

absl::Status LaunchedCluster::Up(const std::string& snapshot, const std::stop_token& cancel) const {
  if (!snapshot.empty()) CAIRN_RETURN_IF_ERROR(Restore(snapshot));
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (const auto pid = layout_.Node(node).RunningPid()) {
      report_(fmt::format("node {} is already running (pid {}){}", node, *pid,
                          layout_.Node(node).IsPaused() ? ", but paused" : ""));
    } else {
      CAIRN_RETURN_IF_ERROR(StartNode(node));
    }
  }
  CAIRN_RETURN_IF_ERROR(WaitUntilServing(cancel));
  return layout_.secure ? EnableAuth(cancel) : absl::OkStatus();
}

absl::Status LaunchedCluster::Down() const {
  CAIRN_ASSIGN_OR_RETURN(const auto states, States());
  // A fault would hold up the shutdown.
  for (const auto& [node, state] : states) CAIRN_RETURN_IF_ERROR(EndFaults(node, state));
  for (int node = 1; node <= layout_.nodes; ++node) CAIRN_RETURN_IF_ERROR(layout_.Node(node).Signal(SIGTERM));
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (layout_.Node(node).WaitForExit(kLocalStopTimeout)) continue;
    report_(fmt::format("node {} did not stop within {} s; killing it", node, kLocalStopTimeout.count()));
    CAIRN_RETURN_IF_ERROR(KillDaemon(layout_.Node(node)));
  }
  v1::SupervisorRequest request;
  request.set_exit(true);
  CAIRN_ASSIGN_OR_RETURN(const auto supervisor, CallSupervisor(layout_.directory, request));
  if (!supervisor || supervisor->throwaway() ||
      jepsen::PollUntil(kLocalStopTimeout, [&] { return ProcessHasExited(supervisor->pid()); }))
    return absl::OkStatus();
  return absl::DeadlineExceededError(
      fmt::format("the supervisor, process {}, does not exit", supervisor->pid()));
}

absl::Status LaunchedCluster::Restart(int node) const {
  for (const int signal : {SIGTERM, SIGCONT}) CAIRN_RETURN_IF_ERROR(layout_.Node(node).Signal(signal));
  if (!layout_.Node(node).WaitForExit(kLocalStopTimeout)) {
    return absl::DeadlineExceededError(fmt::format("node {} does not stop; kill it first", node));
  }
  return StartNode(node);
}

absl::Status LaunchedCluster::Kill(int node) const { return KillDaemon(layout_.Node(node)); }

absl::Status LaunchedCluster::Pause(int node) const {
  const Daemon daemon = layout_.Node(node);
  CAIRN_RETURN_IF_ERROR(daemon.Signal(SIGSTOP));
  if (jepsen::PollUntil(kLocalStopTimeout, [&] { return daemon.IsPaused(); })) return absl::OkStatus();
  return absl::DeadlineExceededError(fmt::format("node {} got SIGSTOP, but has not paused", node));
}

absl::Status LaunchedCluster::SetFaults(int node, const v1::NodeFaults& faults) const {
  v1::SupervisorRequest request;
  *request.mutable_faults() = faults;
  return Ask(node, request);
}

absl::Status LaunchedCluster::EndFaults(int node, const NodeState& state) const {
  if (state.faults.ByteSizeLong() > 0) CAIRN_RETURN_IF_ERROR(SetFaults(node, {}));
  return state.paused ? layout_.Node(node).Signal(SIGCONT) : absl::OkStatus();
}

absl::Status LaunchedCluster::StartNode(int node) const {
  if (std::error_code error; std::filesystem::exists(layout_.data / kRestoreMarker, error)) {
    return absl::FailedPreconditionError(
        fmt::format("the restore into {} was interrupted; give --snapshot again", layout_.data.string()));
  }
  const absl::Status started = Ask(node, StartRequest());
  if (absl::IsNotFound(started)) return Annotate(started, "cairnd must be beside cairnctl or on PATH");
  CAIRN_RETURN_IF_ERROR(started);
  started_.insert(node);
  const std::optional<pid_t> pid = layout_.Node(node).RunningPid();
  if (!pid) return NodeHasStopped(layout_, node);
  report_(fmt::format("node {}: pid {}, clients {}, peers 127.0.0.1:{}", node, *pid, layout_.Endpoint(node),
                      layout_.peer_port(node)));
  return absl::OkStatus();
}

bool LaunchedCluster::IsSurplus(int node) const {
  CommandContext context(ClientOptions({1}));
  if (!context.PrepareClient().ok()) return false;
  const auto state = context.client().cluster().Resize(0, context.call_options());
  if (!state.ok() || std::cmp_less_equal(node, state->size())) return false;
  report_(fmt::format("node {} waits, because the declared size is {}; 'cairnctl cluster resize' changes it",
                      node, state->size()));
  return true;
}

absl::Status LaunchedCluster::WaitUntilServing(const std::stop_token& cancel) const {
  CAIRN_ASSIGN_OR_RETURN(const auto states, States());
  std::vector<int> nodes;
  for (const auto& [node, state] : states) {
    // A node that has exited by itself since its start counts, so that its failure is reported.
    const bool has_failed = !state.pid && started_.contains(node);
    if (state.takes_part() || has_failed) nodes.push_back(node);
  }
  if (std::ssize(nodes) * 2 <= layout_.nodes) return absl::OkStatus();
  for (const int node : nodes) {
    CommandContext context(ClientOptions({node}));
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    kv::client::CallOptions options = context.call_options();
    options.timeout = std::chrono::seconds(1);  // `cancel` is seen only between calls.
    options.backoff = {.first = kServingPollInterval, .last = kServingPollInterval};
    const auto read = [&] {
      // After a refused connection, gRPC would wait for longer than the node needs.
      if (!jepsen::AcceptsConnections(layout_.ConfigOf(node).client_port))
        return absl::UnavailableError("it does not listen");
      if (layout_.self_managed && node > 1 && IsSurplus(node)) return absl::OkStatus();
      const absl::Status status = context.client().maintenance().Health(0, options);
      return IsMissingLogin(status) ? absl::OkStatus() : status;
    };
    CAIRN_RETURN_IF_ERROR(Retry(fmt::format("node {} to serve reads", node), nodes, cancel, read));
  }
  return absl::OkStatus();
}

absl::Status LaunchedCluster::EnableAuth(const std::stop_token& cancel) const {
  const std::vector<int> nodes = RunningNodes();
  CommandContext context(ClientOptions(nodes));
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  // A new cluster rejects auth changes until it has agreed on its cluster version.
  const auto enable = [&] { return EnableCertificateLogin(context.client().auth(), context.call_options()); };
  CAIRN_RETURN_IF_ERROR(Retry("authentication to be enabled", nodes, cancel, enable));
  report_(
      fmt::format("authentication is enabled; {}/root.crt identifies the user root, who may do everything",
                  layout_.certificates()));
  report_("for a limited client, see 'cairnctl cert issue --help'");
  report_("the status page needs a certificate and a password; see 'cairnctl cluster up --help'");
  return absl::OkStatus();
}

absl::Status LaunchedCluster::Retry(const std::string& goal, const std::vector<int>& nodes,
                                    const std::stop_token& cancel,
                                    const std::function<absl::Status()>& attempt) const {
  const auto deadline = std::chrono::steady_clock::now() + kLocalStartTimeout;
  for (absl::Status status = attempt(); !status.ok(); status = attempt()) {
    if (cancel.stop_requested()) return absl::CancelledError("interrupted");
    for (const int node : nodes) {
      if (!layout_.Node(node).RunningPid()) return NodeHasStopped(layout_, node);
    }
    if (std::chrono::steady_clock::now() > deadline) {
      return absl::DeadlineExceededError(fmt::format("waited {} s for {}: {}; the logs are in {}",
                                                     kLocalStartTimeout.count(), goal, MessageOf(status),
                                                     layout_.directory.string()));
    }
    std::this_thread::sleep_for(kServingPollInterval);
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
