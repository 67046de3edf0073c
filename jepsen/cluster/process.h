#pragma once

#include <absl/status/status.h>
#include <sys/wait.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace cairn::jepsen {

class SyncGate;

// A program without a slash is looked up on PATH.
enum class ProcessMode {
  kSupervised,  // Ignores SIGINT. Killed by ~Process(), or when the thread that started it exits.
  // Shares the parent's process group and output, reads /dev/null, and has SIGINT and SIGTERM unblocked.
  // `log` is unused.
  kForeground,
};

struct ProcessOptions {
  std::vector<std::string> command = {};      // The program and its arguments.
  std::string log = {};                       // Output is appended to this file.
  std::vector<std::string> environment = {};  // NAME=value overrides an inherited one; NAME removes it.
  SyncGate* gate = nullptr;                   // kSupervised only: intercepts fsync. Outlives the process.
  std::optional<int> network = {};            // kSupervised only: the network namespace to enter.
  // kSupervised only: replaces `log`. The child leads a session on this terminal, reads /dev/null, and does
  // not ignore SIGINT.
  std::optional<int> terminal = {};
  ProcessMode mode = ProcessMode::kSupervised;
};

struct ExitStatus {
  int status = 0;  // From waitpid().

  // Whether the process exited with 0 or by SIGTERM, as a server does after a graceful shutdown.
  bool graceful() const;
  bool ExitedWith(int code) const { return WIFEXITED(status) && WEXITSTATUS(status) == code; }
  std::string description() const;
};

// A child process. Not thread-safe. Use a supervised one only from the main thread.
class Process {
 public:
  explicit Process(ProcessOptions options) : options_(std::move(options)) {}
  ~Process();

  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Returns once the program has been executed. NotFound if it does not exist. REQUIRES: !running().
  absl::Status Start();
  // REQUIRES: running().
  void Signal(int signal);
  // Waits for the exit, and sends SIGKILL after `timeout` unless that is zero. REQUIRES: running().
  ExitStatus Wait(std::chrono::milliseconds timeout);
  // Waits for the exit. Returns nullopt if its status is unavailable, as when SIGCHLD is ignored.
  std::optional<ExitStatus> Join() { return Reap(0); }
  // Reaps the process if it has exited. Does not block.
  std::optional<ExitStatus> PollExit() { return Reap(WNOHANG); }

  bool running() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }                // 0 unless running.
  int spawn_errno() const { return spawn_errno_; }  // Why Start() could not execute the program, or 0.
  const ProcessOptions& options() const { return options_; }
  const std::string& log() const { return options_.log; }

 private:
  absl::Status Fork(char* const* arguments, char* const* environment, int output);
  absl::Status Spawn(char* const* arguments, char* const* environment);
  [[nodiscard]] absl::Status SpawnError() const;
  std::optional<ExitStatus> Reap(int flags);

  const ProcessOptions options_;
  pid_t pid_ = 0;
  int spawn_errno_ = 0;
};

}  // namespace cairn::jepsen
