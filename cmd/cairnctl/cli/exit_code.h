#pragma once

#include <absl/status/status.h>

#include <string>

namespace cairn::ctl {

// Exit codes. They match etcdctl's, so that scripts need not change.
enum ExitCode : int {
  kSuccess = 0,
  kError = 1,          // A request failed, or a flag or command is unknown.
  kBadConnection = 2,  // A lease query or keepalive failed.
  kInvalidInput = 3,   // Standard input is malformed.
  kBadFeature = 4,     // An unsupported flag value, such as an unknown output format.
  kInterrupted = 5,    // The server ended a watch.
  kDamaged = 6,        // cairn only: a check found damage or divergence.
  kProblemsFound = 7,  // cairn only: `doctor` or `migrate check` found a warning or worse.
  kTimedOut = 8,       // cairn only: the --timeout of `watch`, `lock` or `elect` has passed.
  kLockLost = 9,       // cairn only: `lock` or `elect` has lost its key.
  kNotMet = 10,        // cairn only: a comparison of `txn` did not hold, or `get --must-exist` found no key.
  kBadArguments = 128,
};

// Usage errors. Each status carries its exit code as a payload.
absl::Status BadArguments(const std::string& message);
absl::Status BadFeature(const std::string& message);
absl::Status BadInput(const std::string& message);

// The cluster responded, but a condition of the command does not hold. Carries kNotMet.
absl::Status NotMet(const std::string& message);

// Attaches kBadConnection to `status`. REQUIRES: !status.ok().
absl::Status BadConnection(absl::Status status);

// An Aborted status for a failure that the command has already explained, so that only the exit code remains.
absl::Status ExitWith(int code);
bool IsReported(const absl::Status& status);  // Whether ExitWith() made it.

// Returns the attached exit code, kError for a failure without one, and kSuccess for OK.
ExitCode ExitCodeOf(const absl::Status& status);

}  // namespace cairn::ctl
