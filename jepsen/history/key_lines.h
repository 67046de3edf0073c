#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Parses a line of a `register` history. Returns nullopt for a line that cannot affect the check.
absl::StatusOr<std::optional<KeyOperation>> ParseKeyOperation(std::string_view line, TextPool& texts);

// Reads a `register` history.jsonl, at about a million lines per second.
absl::StatusOr<KeyHistory> ReadKeyLines(const std::string& path);

// Converts a `register` history that is already in memory.
absl::StatusOr<KeyHistory> ToKeyHistory(const History& history);

}  // namespace cairn::jepsen
