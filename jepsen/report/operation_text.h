#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/report/run_folder.h"

namespace cairn::jepsen::report {

// Text descriptions of operations. Register operations read as sentences; others list their fields.

enum class Naming : std::uint8_t { kWithKey, kWithoutKey };

// The request and its result: "get k17 → 4", or without the key "get → 4".
std::string Label(const Operation& operation, Naming naming = Naming::kWithKey);

// A full description in one line.
std::string DescribeOperation(const Operation& operation);

// One line per blamed operation, by start time, stating the real-time order that makes them illegal.
std::vector<std::string> ExplainWitness(const Witness& witness);

}  // namespace cairn::jepsen::report
