#include "cmd/cairnctl/launcher/local_cluster.h"

#include <fmt/format.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <thread>

#include "cmd/cairnctl/cli/auth_calls.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "jepsen/cluster/mutual_tls.h"
#include "jepsen/cluster/ports.h"
#include "kv/client/server_error.h"
#include "kv/tls/certificate_directory.h"
#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::chrono::seconds kLocalStartTimeout{30};
constexpr std::chrono::seconds kLocalStopTimeout{20};

absl::Status KillDaemon(const Daemon& daemon) {
  CAIRN_RETURN_IF_ERROR(daemon.Signal(SIGKILL));
  if (daemon.WaitForExit(kLocalStopTimeout)) return absl::OkStatus();
  return absl::DeadlineExceededError(
      fmt::format("the process in {} survives SIGKILL", daemon.pid_file.string()));
}

absl::StatusOr<std::vector<std::string>> LocalNodeFlags(const ClusterLayout& layout, int node) {
  std::string members;
  for (int each = 1; each <= layout.nodes; ++each) {
    members += fmt::format("{}node{}={}", each == 1 ? "" : ",", each, layout.Url(layout.peer_port(each)));
  }
  std::vector<std::string> flags = {"--listen-client-urls=" + layout.Url(layout.client_port(node)),
                                    "--advertise-client-urls=" + layout.Url(layout.client_port(node)),
                                    "--listen-peer-urls=" + layout.Url(layout.peer_listen_port(node)),
                                    "--initial-advertise-peer-urls=" + layout.Url(layout.peer_port(node)),
                                    "--initial-cluster=" + members,
                                    "--initial-cluster-state=new",
                                    "--initial-cluster-token=cairn-dev"};
  if (layout.self_managed) flags.emplace_back("--self-managed");
  if (!layout.secure) return flags;
  CAIRN_RETURN_IF_ERROR(
      kv::tls::WriteClusterCertificates(layout.certificates(), {"127.0.0.1"}, /*days=*/3650).status());
  CAIRN_ASSIGN_OR_RETURN(const auto mutual, jepsen::PrepareMutualTls(layout.certificates(), "127.0.0.1"));
  flags.insert(flags.end(), mutual.server_flags.begin(), mutual.server_flags.end());
  flags.push_back(fmt::format("--peer-cert-allowed-cn={}", kv::tls::kMemberCommonName));
  for (const char* port : {"client", "peer"})
    flags.push_back(fmt::format("--{}-crl-file={}/ca.crl", port, layout.certificates()));
  return flags;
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

absl::Status CheckLocalPort(int port) {
  absl::Status status = jepsen::CheckPort(static_cast<std::uint16_t>(port));
  // Below 1024 the cause may be a missing privilege.
  if (!absl::IsFailedPrecondition(status) || port < 1024) return status;
  return absl::FailedPreconditionError(fmt::format(
      "port {0} is in use by another program; stop it (ss -ltnp 'sport = :{0}' names it) and try again",
      port));
}

std::vector<int> LaunchedCluster::RunningNodes() const {
  std::vector<int> running;
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (layout_.Node(node).RunningPid()) running.push_back(node);
  }
  return running;
}

GlobalOptions LaunchedCluster::ClientOptions(const std::vector<int>& nodes) const {
  GlobalOptions options;
  options.endpoints.clear();
  for (const int node : nodes)
    options.endpoints += (options.endpoints.empty() ? "" : ",") + layout_.Endpoint(node);
  if (layout_.secure) {
    const std::string stem = layout_.certificates() + "/root";
    options.tls.options = {
        .ca_file = layout_.certificates() + "/ca.crt", .cert_file = stem + ".crt", .key_file = stem + ".key"};
  }
  return options;
}

void LaunchedCluster::ReportVersions() const {
  for (const int node : RunningNodes()) {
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
    CommandContext context(ClientOptions({node}));
    if (!context.PrepareClient().ok()) return false;
    const absl::Status status = context.client().maintenance().Status(0, context.call_options()).status();
    if (status.ok() || IsMissingLogin(status)) return !status.ok();
  }
  return false;
}

absl::Status LaunchedCluster::Up() const {
  // All ports first, so that a conflict leaves nothing running.
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (!layout_.Node(node).RunningPid()) CAIRN_RETURN_IF_ERROR(CheckPortsOf(node));
  }
  CAIRN_RETURN_IF_ERROR(EnsureDirectory(layout_.data));
  CAIRN_RETURN_IF_ERROR(layout_.Save());
  CAIRN_RETURN_IF_ERROR(EnsureProxy());
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (const auto pid = layout_.Node(node).RunningPid()) {
      report_(fmt::format("node {} is already running (pid {})", node, *pid));
    } else {
      CAIRN_RETURN_IF_ERROR(StartNode(node));
    }
  }
  return WaitUntilServing();
}

absl::Status LaunchedCluster::Down() const {
  for (int node = 1; node <= layout_.nodes; ++node) CAIRN_RETURN_IF_ERROR(layout_.Node(node).Signal(SIGTERM));
  for (int node = 1; node <= layout_.nodes; ++node) {
    if (layout_.Node(node).WaitForExit(kLocalStopTimeout)) continue;
    report_(fmt::format("node {} did not stop within {} s; killing it", node, kLocalStopTimeout.count()));
    CAIRN_RETURN_IF_ERROR(KillDaemon(layout_.Node(node)));
  }
  return KillDaemon(layout_.Proxy());
}

absl::Status LaunchedCluster::Kill(int node) const {
  if (!layout_.Node(node).RunningPid())
    return absl::FailedPreconditionError(fmt::format("node {} is not running", node));
  return KillDaemon(layout_.Node(node));
}

absl::Status LaunchedCluster::Restart(int node) const {
  CAIRN_RETURN_IF_ERROR(layout_.Node(node).Signal(SIGTERM));
  if (!layout_.Node(node).WaitForExit(kLocalStopTimeout)) {
    return absl::DeadlineExceededError(fmt::format("node {} does not stop; kill it first", node));
  }
  CAIRN_RETURN_IF_ERROR(CheckPortsOf(node));
  CAIRN_RETURN_IF_ERROR(EnsureProxy());
  return StartNode(node);
}

absl::Status LaunchedCluster::CheckPortsOf(int node) const {
  for (const int port : {layout_.client_port(node), layout_.peer_listen_port(node)}) {
    // Two launchers could both find a port free, and the second would take the first one's node for its own.
    if (!jepsen::TryLockName(fmt::format("cairn-launch-{}", port)))
      return absl::FailedPreconditionError(
          fmt::format("another cluster is being started on port {}; give another --port", port));
    CAIRN_RETURN_IF_ERROR(CheckLocalPort(port));
  }
  return absl::OkStatus();
}

absl::Status LaunchedCluster::EnsureProxy() const {
  if (!layout_.regions || layout_.Proxy().RunningPid()) return absl::OkStatus();
  std::vector<std::string> routes;
  for (int node = 1; node <= layout_.nodes; ++node) {
    CAIRN_RETURN_IF_ERROR(CheckLocalPort(layout_.peer_port(node)));
    if (node == 1) continue;  // The first route is part of the proxy's identity.
    routes.insert(routes.end(), {"--route", std::to_string(layout_.peer_port(node)),
                                 std::to_string(layout_.peer_listen_port(node))});
  }
  return layout_.Proxy().Start("cairn-torture", routes).status();
}

absl::Status LaunchedCluster::StartNode(int node) const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> flags, LocalNodeFlags(layout_, node));
  // The node reports it, so that the commands that `doctor` suggests act on this cluster.
  const std::string directory = "CAIRN_CLUSTER_DIR=" + layout_.directory.string();
  CAIRN_ASSIGN_OR_RETURN(const pid_t pid, layout_.Node(node).Start("cairnd", flags, {directory}));
  report_(fmt::format("node {}: pid {}, clients {}, peers 127.0.0.1:{}", node, pid, layout_.Endpoint(node),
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

absl::Status LaunchedCluster::WaitUntilServing() const {
  for (int node = 1; node <= layout_.nodes; ++node) {
    CommandContext context(ClientOptions({node}));
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    const auto read = [&] {
      if (layout_.self_managed && node > 1 && IsSurplus(node)) return absl::OkStatus();
      const absl::Status status = context.client().maintenance().Health(0, context.call_options());
      return IsMissingLogin(status) ? absl::OkStatus() : status;
    };
    CAIRN_RETURN_IF_ERROR(Retry(fmt::format("node {} to serve reads", node), read));
  }
  if (!layout_.secure) return absl::OkStatus();
  CommandContext context(ClientOptions({1}));
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  // A new cluster rejects auth changes until it has agreed on its cluster version.
  const auto enable = [&] { return EnableCertificateLogin(context.client().auth(), context.call_options()); };
  CAIRN_RETURN_IF_ERROR(Retry("authentication to be enabled", enable));
  report_(
      fmt::format("authentication is enabled; {}/root.crt identifies the user root, who may do everything",
                  layout_.certificates()));
  report_("for a limited client, see 'cairnctl cert issue --help'");
  report_("the status page needs a certificate and a password; see 'cairnctl cluster up --help'");
  return absl::OkStatus();
}

absl::Status LaunchedCluster::Retry(const std::string& goal,
                                    const std::function<absl::Status()>& attempt) const {
  const auto deadline = std::chrono::steady_clock::now() + kLocalStartTimeout;
  for (absl::Status status = attempt(); !status.ok(); status = attempt()) {
    for (int node = 1; node <= layout_.nodes; ++node) {
      const Daemon daemon = layout_.Node(node);
      if (daemon.RunningPid()) continue;
      return absl::UnavailableError(
          fmt::format("node {} stopped; {} ends with:\n{}", node, daemon.log.string(), daemon.LogTail()));
    }
    if (std::chrono::steady_clock::now() > deadline) {
      return absl::DeadlineExceededError(fmt::format("waited {} s for {}: {}; the logs are in {}",
                                                     kLocalStartTimeout.count(), goal, MessageOf(status),
                                                     layout_.directory.string()));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
