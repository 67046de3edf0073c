#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen::report {

// A minimal counterexample: the smallest part of a history that still fails the check.
struct Witness {
  std::string reason;
  std::vector<Operation> operations;  // Sorted by start.
  std::vector<std::size_t> blame;     // Ascending indexes of the conflicting operations.
  std::size_t omitted = 0;            // Operations dropped to fit the limit.
};

// Parses a witness from verdict.json. Keeps at most `limit` operations: the blamed and those nearest in time.
absl::StatusOr<Witness> ParseWitness(const nlohmann::json& json, std::size_t limit);

}  // namespace cairn::jepsen::report
