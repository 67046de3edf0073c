#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace cairn::ctl {

// A child's exit status, as etcdctl reports it.
struct ChildExit {
  int code = 0;      // The exit code, or 128 plus the number of the fatal signal.
  int signal = 0;    // The fatal signal, or 0.
  std::string text;  // Go's wording: "exit status 3" or "signal: killed". Empty for 0.
};

ChildExit ToChildExit(int status);  // `status` is from waitpid().

// Explains in Go's wording why exec failed with errno `error`.
absl::Status StartError(const std::string& program, const std::vector<std::string>& variables, int error);

// Runs `command` with empty input and cairnctl's output, and waits for it. `variables` (NAME=value) override
// inherited ones. A failure to start is reported in Go's wording. REQUIRES: `command` is not empty.
absl::StatusOr<ChildExit> RunChild(const std::vector<std::string>& command,
                                   const std::vector<std::string>& variables);

}  // namespace cairn::ctl
