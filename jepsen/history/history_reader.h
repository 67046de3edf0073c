#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "jepsen/history/line_reader.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// All of a history.jsonl, whatever its workload. What cannot be read is refused with its line and the reason.
absl::StatusOr<History> ReadHistory(const std::string& path);

// From the first line that is not blank.
absl::StatusOr<Header> ReadHeader(LineReader& reader);

}  // namespace cairn::jepsen
