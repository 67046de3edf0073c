#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/cluster/clock_faults.h"
#include "jepsen/cluster/process.h"
#include "jepsen/cluster/rollback_log.h"
#include "jepsen/cluster/small_disk.h"
#include "jepsen/cluster/sync_gate.h"

namespace cairn::jepsen {

// The addresses and paths of one member.
struct NodeConfig {
  std::string name;
  std::uint16_t client_port = 0;
  std::uint16_t hidden_port = 0;  // Replaces client_port while the member is hidden.
  std::uint16_t peer_port = 0;    // The port that the server listens on.
  std::uint16_t proxy_port = 0;   // The advertised peer port (network.h); peer_port without a proxy.
  std::string directory;          // For its files. Holds the data directory, unless `data` names another.
  std::string log;
  std::string data = {};
  std::string address = "127.0.0.1";
  std::optional<int> network = {};  // Descriptor of its network namespace, if it has one.
  bool gated = true;                // Enables the sync gate.
  bool test_clock = true;           // With `gated`, enables the test clock.
  bool secure = false;              // Whether its ports use TLS.

  std::string url(std::uint16_t port) const;
  std::string peer_url() const;
  [[nodiscard]] std::string data_directory() const { return data.empty() ? directory + "/data" : data; }
  // The flags with which `snapshot restore` creates the data directory.
  [[nodiscard]] std::vector<std::string> RestoreFlags(const std::string& initial_cluster) const;
};

// The value of --initial-cluster for these members.
std::string InitialCluster(const std::vector<NodeConfig>& members);

// One member of a local cluster: its process, sync gate, clock and disk. Main thread only, unless noted.
class ServerNode {
 public:
  // `flags` are appended to the server's command line.
  ServerNode(std::string server, NodeConfig config, std::vector<std::string> flags,
             std::vector<std::string> environment);

  const NodeConfig& config() const { return config_; }
  std::string data() const { return config_.data_directory(); }

  struct Program {
    std::string server;
    std::vector<std::string> flags;
  };
  // Changes take effect at the next Start().
  Program& program() { return program_; }
  void set_environment(std::vector<std::string> variables) { environment_ = std::move(variables); }

  // The values of --initial-cluster and --initial-cluster-state (`joins` means "existing").
  struct Membership {
    std::string initial_cluster;
    bool joins = false;
  };
  void SetMembership(Membership membership) { membership_ = std::move(membership); }

  // From its next Start() on, a hidden member serves on a port that the workloads do not know.
  void set_hidden(bool hidden) { hidden_ = hidden; }
  bool hidden() const { return hidden_; }
  std::string client_url() const { return config_.url(hidden_ ? config_.hidden_port : config_.client_port); }

  // Removes the data directory. REQUIRES: !running().
  absl::Status Wipe();

  absl::Status Start();
  void Kill();  // Sends SIGKILL and waits for the exit.
  // Sends SIGTERM, then SIGKILL after `timeout`.
  ExitStatus Stop(std::chrono::milliseconds timeout);
  void Signal(int signal);  // No-op if not running.

  // Resumes the process, unblocks its syncs and frees its disk space.
  void Restore();

  bool running() const { return process_ != nullptr && process_->running(); }
  pid_t pid() const { return process_ != nullptr ? process_->pid() : 0; }

  // Allows the server to exit during a fault; otherwise an exit fails the run. Calls come in pairs and nest.
  void set_may_exit(bool may_exit) { may_exit_ += may_exit ? 1 : -1; }
  bool may_exit() const { return may_exit_ > 0; }
  // Whether no disk fault can delay the server or its graceful shutdown.
  bool disk_works() const { return gate_.is_open() && !may_exit(); }
  // Whether it runs, and no fault slows its process, disk or clock.
  bool unimpaired() const {
    return running() && !paused() && disk_works() && !gate_.holds() && !clock_.is_slow();
  }
  // Whether it has been paused at any time since `time`. Thread-safe.
  bool PausedSince(std::chrono::steady_clock::time_point time) const { return paused_until_.load() >= time; }
  // The exit status, if the server has exited by itself since the last call.
  std::optional<ExitStatus> PollExit();
  // What PollExit() has returned since the last Start().
  const std::optional<ExitStatus>& last_exit() const { return last_exit_; }

  RollbackLog& rollback_log() { return rollback_log_; }
  SyncGate& gate() { return gate_; }
  ClockFile& clock() { return clock_; }
  SmallDisk* disk() { return disk_.get(); }  // Null on the host's file system.
  void set_disk(std::unique_ptr<SmallDisk> disk) { disk_ = std::move(disk); }

 private:
  using Time = std::chrono::steady_clock::time_point;

  bool paused() const { return paused_until_.load() == Time::max(); }
  void EndPause();

  Program program_;
  const NodeConfig config_;
  std::vector<std::string> environment_;
  ClockFile clock_;
  Membership membership_;
  int may_exit_ = 0;
  bool hidden_ = false;
  std::atomic<Time> paused_until_ = Time::min();  // The end of the last pause; Time::max() during one.
  std::optional<ExitStatus> last_exit_;
  RollbackLog rollback_log_;
  // The process is declared last, so that it is destroyed first.
  std::unique_ptr<SmallDisk> disk_;
  SyncGate gate_;
  std::unique_ptr<Process> process_;
};

}  // namespace cairn::jepsen
