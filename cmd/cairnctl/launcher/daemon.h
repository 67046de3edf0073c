#pragma once

#include <absl/status/status.h>
#include <sys/types.h>

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace cairn::ctl {

// Whether the process has ended with all of its threads, so that its ports and file locks are free.
bool ProcessHasExited(pid_t pid);

// A node's process, as any command finds it by its pid file.
struct Daemon {
  std::filesystem::path pid_file;
  std::filesystem::path log;
  // The first arguments, which distinguish it from an unrelated process that has reused the pid.
  std::vector<std::string> identity;

  std::optional<pid_t> RunningPid() const;
  [[nodiscard]] bool IsPaused() const;
  // Does nothing if it is not running.
  absl::Status Signal(int signal) const;
  // Whether it has exited in time. If so, its ports and file locks are free.
  bool WaitForExit(std::chrono::seconds timeout) const;
  std::string LogTail() const;
};

}  // namespace cairn::ctl
