#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "jepsen/history/line_reader.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Reads a whole history.jsonl of any workload. Errors name the line and the cause.
absl::StatusOr<History> ReadHistory(const std::string& path);

// Parses the first nonblank line.
absl::StatusOr<Header> ReadHeader(LineReader& reader);

}  // namespace cairn::jepsen
