#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <sys/types.h>

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace cairn::ctl {

// A process that outlives cairnctl and is found again by its pid file.
struct Daemon {
  std::filesystem::path pid_file;
  std::filesystem::path log;
  // The first arguments, which distinguish it from an unrelated process that has reused the pid.
  std::vector<std::string> identity;

  std::optional<pid_t> RunningPid() const;
  // Looks for `program` beside cairnctl, then on PATH. `flags` follow the identity.
  absl::StatusOr<pid_t> Start(const std::string& program, const std::vector<std::string>& flags,
                              const std::vector<std::string>& variables = {}) const;
  // Does nothing if it is not running.
  absl::Status Signal(int signal) const;
  // Whether it has exited in time. If so, its ports and file locks are free.
  bool WaitForExit(std::chrono::seconds timeout) const;
  std::string LogTail() const;
};

}  // namespace cairn::ctl
