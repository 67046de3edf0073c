#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "jepsen/history/line_reader.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Reads a history.jsonl, or only one `workload` of a mixed one. Errors name the line and the cause.
absl::StatusOr<History> ReadHistory(const std::string& path, std::optional<std::string_view> workload = {});

// The workloads of a mixed history, or the only one of any other.
absl::StatusOr<std::set<std::string>> ListWorkloads(const std::string& path);

// Parses the first nonblank line.
absl::StatusOr<Header> ReadHeader(FileLineReader& reader);

}  // namespace cairn::jepsen
