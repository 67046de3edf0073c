#include "cmd/cairnctl/cli/exit_code.h"

#include <absl/strings/cord.h>
#include <absl/strings/numbers.h>

#include <utility>

namespace cairn::ctl {
namespace {

constexpr char kExitCode[] = "cairnctl/exit-code";
constexpr char kReportedPayload[] = "cairnctl/reported";

absl::Status WithCode(int code, absl::Status status) {
  status.SetPayload(kExitCode, absl::Cord(std::to_string(code)));
  return status;
}

absl::Status UsageError(ExitCode code, const std::string& message) {
  return WithCode(code, absl::InvalidArgumentError(message));
}

}  // namespace

absl::Status BadArguments(const std::string& message) { return UsageError(kBadArguments, message); }
absl::Status BadFeature(const std::string& message) { return UsageError(kBadFeature, message); }
absl::Status BadInput(const std::string& message) { return UsageError(kInvalidInput, message); }
absl::Status NotMet(const std::string& message) {
  return WithCode(kNotMet, absl::FailedPreconditionError(message));
}
absl::Status BadConnection(absl::Status status) { return WithCode(kBadConnection, std::move(status)); }

absl::Status ExitWith(int code) {
  absl::Status status = WithCode(code, absl::AbortedError(""));
  status.SetPayload(kReportedPayload, absl::Cord("true"));
  return status;
}

bool IsReported(const absl::Status& status) { return status.GetPayload(kReportedPayload).has_value(); }

ExitCode ExitCodeOf(const absl::Status& status) {
  if (status.ok()) return kSuccess;
  const absl::optional<absl::Cord> payload = status.GetPayload(kExitCode);
  int code = kError;
  return payload && absl::SimpleAtoi(std::string(*payload), &code) ? static_cast<ExitCode>(code) : kError;
}

}  // namespace cairn::ctl
