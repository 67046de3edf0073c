#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation of the counter workload: takes the next number, or reads the last one taken.
struct CounterOperation {
  Call call;
  std::string counter;
  bool is_read = false;
  // The result of a completed operation. Numbers start at 1, so an unused counter reads 0.
  std::int64_t value = 0;
};

// Checks that the counters are linearizable. Exact, O(n log n).
//
// Rules: "duplicate value", "order" (a lower number after a higher one), "number skipped" (more numbers are
// missing than operations of unknown outcome explain).
Analysis CheckCounters(std::span<const CounterOperation> history);

}  // namespace cairn::jepsen
