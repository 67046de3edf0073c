#include "cmd/cairnctl/launcher/supervisor.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <set>
#include <utility>

#include "cmd/cairnctl/launcher/small_file.h"
#include "cmd/cairnctl/launcher/supervisor_socket.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/mutual_tls.h"
#include "jepsen/cluster/node_group.h"
#include "jepsen/cluster/ports.h"
#include "kv/config/environment.h"
#include "kv/tls/certificate_directory.h"
#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;

constexpr char kSupervisorName[] = "cairn-cluster";
constexpr int kDirectoryPollMs = 100;
// A cluster whose directory was deleted a moment ago still has its ports.
constexpr milliseconds kReservationTimeout{2000};
constexpr milliseconds kGracefulStopTimeout{20'000};

absl::StatusOr<std::vector<std::string>> LocalNodeFlags(const ClusterLayout& layout) {
  std::vector<std::string> flags;
  if (layout.self_managed) flags.emplace_back("--self-managed");
  if (!layout.secure) return flags;
  CAIRN_RETURN_IF_ERROR(
      kv::tls::WriteClusterCertificates(layout.certificates(), {"127.0.0.1"}, /*days=*/3650).status());
  CAIRN_ASSIGN_OR_RETURN(const auto mutual, jepsen::PrepareMutualTls(layout.certificates(), "127.0.0.1"));
  flags.append_range(mutual.server_flags);
  flags.push_back(fmt::format("--peer-cert-allowed-cn={}", kv::tls::kMemberCommonName));
  for (const char* port : {"client", "peer"})
    flags.push_back(fmt::format("--{}-crl-file={}/ca.crl", port, layout.certificates()));
  return flags;
}

class Supervisor {
 public:
  Supervisor(ClusterLayout layout, ClusterLifetime lifetime)
      : layout_(std::move(layout)), is_throwaway_(lifetime == ClusterLifetime::kThrowaway) {}

  void Run(UniqueFd lifeline) {
    const absl::Status opened = Open();
    SendMessage(lifeline.get(), Response(opened));
    if (!is_throwaway_) lifeline.reset();
    while (opened.ok() && !jepsen::interrupted && ServeOnce(lifeline.get())) continue;
    // After a signal, the data is still wanted.
    for (std::size_t node = 0; jepsen::interrupted && !is_throwaway_ && node < group_.servers(); ++node) {
      group_.node(node).Restore();
      group_.Stop(node, kGracefulStopTimeout).IgnoreError();
    }
    group_.KillAll();
    if (!is_throwaway_ || !directory_.valid()) return;
    // A restore that was killed with cairnctl may create one more file.
    jepsen::interrupted = false;
    jepsen::PollUntil(milliseconds(2000), [this] {
      std::error_code error;
      std::filesystem::remove_all(layout_.directory, error);
      return !error;
    });
  }

 private:
  absl::Status Open() {
    const std::string directory = layout_.directory.string();
    if (is_throwaway_ && mkdir(directory.c_str(), 0700) != 0)
      return absl::ErrnoToStatus(errno, "cannot create " + directory);
    // Kept open, so that no other directory gets the inode that names the socket.
    directory_.reset(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    CAIRN_RETURN_IF_ERROR(layout_.port == 0 ? PickPorts() : ReservePorts());
    lock_.reset(open(LockPath().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
    if (!lock_.valid() || flock(lock_.get(), LOCK_EX | LOCK_NB) != 0)
      return absl::ErrnoToStatus(errno, "cannot lock " + LockPath().string());
    CAIRN_ASSIGN_OR_RETURN(listener_, ListenAsSupervisor(layout_.directory));
    CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> flags, LocalNodeFlags(layout_));
    std::vector<jepsen::NodeGroup::Member> members;
    for (int node = 1; node <= layout_.nodes; ++node)
      members.push_back({.config = layout_.ConfigOf(node), .program = {.server = "", .flags = flags}});
    CAIRN_RETURN_IF_ERROR(group_.Open(members, layout_.token, /*seed=*/1));
    faults_.resize(members.size());
    ApplyFaults();
    return layout_.Save();
  }

  absl::Status PickPorts() {
    CAIRN_ASSIGN_OR_RETURN(layout_.picked_ports,
                           jepsen::FreePorts(std::size_t{kLocalNodesMax} * ClusterLayout::kPortsPerNode));
    layout_.port = layout_.picked_ports.front();
    return absl::OkStatus();
  }

  // All ports first, so that a conflict leaves nothing running.
  [[nodiscard]] absl::Status ReservePorts() const {
    for (int node = 1; node <= layout_.nodes; ++node) {
      for (const int port :
           std::set{layout_.client_port(node), layout_.peer_port(node), layout_.peer_listen_port(node)}) {
        const auto reserve = [port] { return jepsen::TryReservePort(static_cast<std::uint16_t>(port)); };
        if (!jepsen::PollUntil(kReservationTimeout, reserve)) {
          return absl::FailedPreconditionError(
              fmt::format("port {} is in use by another local cluster; stop that one{}", port,
                          layout_.MembersInData() > 1 ? ", since this cluster's data needs its ports"
                                                      : ", or give another --port"));
        }
        if (!layout_.Node(node).RunningPid()) CAIRN_RETURN_IF_ERROR(CheckLocalPort(port));
      }
    }
    return absl::OkStatus();
  }

  [[nodiscard]] std::filesystem::path LockPath() const { return layout_.directory / kSupervisorLockFile; }

  // Without it, no command could find the nodes any more.
  [[nodiscard]] bool HasDirectory() const {
    struct stat held{};
    struct stat named{};
    if (stat(LockPath().c_str(), &named) != 0) return errno != ENOENT && errno != ENOTDIR;
    return fstat(lock_.get(), &held) != 0 || held.st_ino == named.st_ino;
  }

  [[nodiscard]] bool WasKilled(std::size_t node) const {
    const std::optional<jepsen::ExitStatus>& exit = group_.node(node).last_exit();
    return exit && WIFSIGNALED(exit->status) && WTERMSIG(exit->status) == SIGKILL;
  }

  // Whether all nodes have stopped, other than by a fault, and no command is about to start one. If so, it
  // keeps the directory locked, so that the next command waits for the exit.
  [[nodiscard]] bool IsAbandoned() const {
    for (std::size_t node = 0; node < group_.servers(); ++node) {
      if (group_.node(node).running() || WasKilled(node)) return false;
    }
    return !is_throwaway_ && flock(directory_.get(), LOCK_EX | LOCK_NB) == 0;
  }

  // Returns whether to go on.
  bool ServeOnce(int lifeline) {
    std::array<pollfd, 2> events = {{{.fd = listener_.get(), .events = POLLIN, .revents = 0},
                                     {.fd = lifeline, .events = POLLIN, .revents = 0}}};
    poll(events.data(), events.size(), kDirectoryPollMs);
    for (std::size_t node = 0; node < group_.servers(); ++node) group_.node(node).PollExit();
    if (events[1].revents != 0 || !HasDirectory() || IsAbandoned()) return false;
    if (events[0].revents == 0) return true;
    const UniqueFd caller = AcceptCaller(listener_.get());
    v1::SupervisorRequest request;
    if (!caller.valid() || !ReceiveMessage(caller.get(), request)) return true;
    SendMessage(caller.get(), Response(Handle(request)));
    return is_throwaway_ || !request.exit();
  }

  absl::Status Handle(const v1::SupervisorRequest& request) {
    if (!request.has_start() && !request.has_faults()) return absl::OkStatus();
    if (request.node() < 1 || request.node() > faults_.size())
      return absl::InvalidArgumentError(fmt::format("the cluster has no node {}", request.node()));
    if (request.has_start()) return StartNode(static_cast<int>(request.node()), request.start());
    faults_[request.node() - 1] = request.faults();
    ApplyFaults();
    return absl::OkStatus();
  }

  absl::Status StartNode(int number, const v1::SupervisorRequest::Start& start) {
    const auto index = static_cast<std::size_t>(number - 1);
    jepsen::ServerNode& node = group_.node(index);
    CAIRN_RETURN_IF_ERROR(CheckLocalPort(node.config().client_port));
    CAIRN_RETURN_IF_ERROR(CheckLocalPort(node.config().peer_port));
    CAIRN_RETURN_IF_ERROR(EnsureDirectory(node.config().directory));
    // The node reports it, so that the commands that `doctor` suggests act on this cluster.
    std::vector<std::string> variables = {"CAIRN_CLUSTER_DIR=" + layout_.directory.string()};
    // Filling the usual log segments and reserve would take longer than most tests.
    if (is_throwaway_)
      variables.append_range(std::array{"CAIRN_TEST_SEGMENT_KIB=1024", "ETCD_DISK_RESERVE_BYTES=0"});
    variables.append_range(start.environment());
    node.set_environment(std::move(variables));
    node.program().server = start.program();
    CAIRN_RETURN_IF_ERROR(group_.Start(index));
    absl::Status written = WriteSmallFile(layout_.Node(number).pid_file, std::to_string(node.pid()));
    if (!written.ok()) node.Kill();  // No later command could find it.
    return written;
  }

  void ApplyFaults() {
    const milliseconds distance(layout_.regions ? kRegionRoundTripMs / 2 : 0);
    for (std::size_t from = 0; from < faults_.size(); ++from) {
      group_.node(from).gate().Delay(milliseconds(faults_[from].disk_ms()));
      for (std::size_t to = 0; to < faults_.size(); ++to) {
        group_.network().SetLink(
            from, to,
            {.cut = faults_[from].isolated() || faults_[to].isolated(),
             .delay = distance + milliseconds(faults_[from].link_ms() + faults_[to].link_ms())});
      }
    }
  }

  [[nodiscard]] v1::SupervisorResponse Response(const absl::Status& status) const {
    v1::SupervisorResponse response;
    response.set_code(static_cast<int>(status.code()));
    response.set_error(std::string(MessageOf(status)));
    response.set_pid(getpid());
    response.set_throwaway(is_throwaway_);
    response.mutable_faults()->Add(faults_.begin(), faults_.end());
    return response;
  }

  ClusterLayout layout_;
  const bool is_throwaway_;
  UniqueFd directory_;  // Closed last, since its lock lets the next supervisor start.
  UniqueFd lock_;
  UniqueFd listener_;
  jepsen::NodeGroup group_;
  std::vector<v1::NodeFaults> faults_;  // By node.
};

// Leaves the caller's session, files and name, so that nothing waits for the supervisor or kills it along
// with cairnctl. Returns the one descriptor that it keeps.
// NOLINTBEGIN(concurrency-mt-unsafe): the process has one thread.
UniqueFd DetachFromCaller(int lifeline) {
  setsid();
  constexpr int kKept = STDERR_FILENO + 1;
  dup3(lifeline, kKept, O_CLOEXEC);
  closefrom(kKept + 1);
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    close(stream);
    open("/dev/null", O_RDWR);
  }
  prctl(PR_SET_NAME, kSupervisorName);
  const std::size_t argument_bytes = ReadSmallFile("/proc/self/cmdline").size();
  std::fill_n(program_invocation_name, argument_bytes, '\0');
  if (argument_bytes >= sizeof(kSupervisorName)) std::ranges::copy(kSupervisorName, program_invocation_name);
  std::signal(SIGCHLD, SIG_DFL);  // If it is ignored, waitpid() returns no status.
  jepsen::InterruptOnSignals();
  // These may name the files or addresses of a real member. A request brings those that only tune one.
  for (const auto& [name, value] : kv::ReadEnvironment()) {
    if (name.starts_with("ETCD_") || name.starts_with("CAIRN_")) unsetenv(name.c_str());
  }
  return UniqueFd(kKept);
}
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace

absl::Status CheckLocalPort(int port) {
  absl::Status status = jepsen::CheckPort(static_cast<std::uint16_t>(port));
  // Below 1024 the cause may be a missing privilege.
  if (!absl::IsFailedPrecondition(status) || port < 1024) return status;
  return absl::FailedPreconditionError(fmt::format(
      "port {0} is in use by another program; stop it (ss -ltnp 'sport = :{0}' names it) and try again",
      port));
}

absl::StatusOr<StartedSupervisor> StartSupervisor(const ClusterLayout& layout, ClusterLifetime lifetime) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return absl::ErrnoToStatus(errno, "cannot start the supervisor");
  UniqueFd other_end(ends[1]);
  StartedSupervisor started{.pid = fork(), .lifeline = UniqueFd(ends[0])};
  if (started.pid < 0) return absl::ErrnoToStatus(errno, "cannot start the supervisor");
  if (started.pid == 0) {
    Supervisor(layout, lifetime).Run(DetachFromCaller(other_end.get()));
    _exit(EXIT_SUCCESS);
  }
  other_end.reset();
  absl::Status opened = ReceiveResponse(started.lifeline.get()).status();
  if (opened.ok()) return started;
  if (!absl::IsAborted(opened)) waitpid(started.pid, nullptr, 0);
  return opened;
}

}  // namespace cairn::ctl
