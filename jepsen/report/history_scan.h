#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "jepsen/history/operation.h"

namespace cairn::jepsen::report {

// The fields of an operation that the report needs.
struct OperationSummary {
  std::string f;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end;
  CallOutcome outcome = CallOutcome::kUnknown;
  std::string error;
};

struct ScanResult {
  Header header;                // Empty if the history has no header.
  std::int64_t unreadable = 0;  // Malformed lines, such as the truncated last one of a killed run.
};

// Streams the run's history to `visit` in file order; it may be larger than memory. Parses only the fields of
// OperationSummary, which is much faster than ParseOperation().
absl::StatusOr<ScanResult> ScanHistory(const std::filesystem::path& folder,
                                       absl::FunctionRef<void(const OperationSummary&)> visit);

}  // namespace cairn::jepsen::report
