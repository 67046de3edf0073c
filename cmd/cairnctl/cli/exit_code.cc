#include "cmd/cairnctl/cli/exit_code.h"

#include <absl/strings/cord.h>

#include <utility>

namespace cairn::ctl {
namespace {

constexpr char kExitCode[] = "cairnctl/exit-code";

absl::Status WithCode(ExitCode code, absl::Status status) {
  status.SetPayload(kExitCode, absl::Cord(std::to_string(static_cast<int>(code))));
  return status;
}

absl::Status UsageError(ExitCode code, const std::string& message) {
  return WithCode(code, absl::InvalidArgumentError(message));
}

}  // namespace

absl::Status BadArguments(const std::string& message) { return UsageError(kBadArguments, message); }
absl::Status BadFeature(const std::string& message) { return UsageError(kBadFeature, message); }
absl::Status BadInput(const std::string& message) { return UsageError(kInvalidInput, message); }
absl::Status BadConnection(absl::Status status) { return WithCode(kBadConnection, std::move(status)); }

ExitCode ExitCodeOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kExitCode);
  if (!payload.has_value()) return kError;
  for (const ExitCode code : {kBadConnection, kBadArguments, kBadFeature, kInvalidInput}) {
    if (*payload == std::to_string(static_cast<int>(code))) return code;
  }
  return kError;
}

}  // namespace cairn::ctl
