#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace cairn::ctl {

// How a program ended.
struct ChildEnd {
  int code = 0;      // Its exit code; 128 and the number of the signal that killed it.
  std::string text;  // As Go tells it, "exit status 3" or "signal: killed"; empty for 0.
};

// Runs `command` and waits for its end. Its standard input is empty, its output is ours. It sees `variables`
// (NAME=value), which replace those of the same names. An error says in Go's words that it could not be
// started. REQUIRES: command is not empty.
absl::StatusOr<ChildEnd> RunChild(const std::vector<std::string>& command,
                                  const std::vector<std::string>& variables);

// Starts `command` in a session of its own, so that it outlives us and our terminal. Its output is appended
// to `log`. REQUIRES: command is not empty.
absl::StatusOr<pid_t> StartDetached(const std::vector<std::string>& command, const std::string& log);

}  // namespace cairn::ctl
