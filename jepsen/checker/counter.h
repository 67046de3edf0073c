#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "jepsen/checker/call.h"
#include "jepsen/checker/judgement.h"

namespace cairn::jepsen {

// Takes the next number of a counter, or reads the last one that was taken.
struct CounterOperation {
  Call call;
  std::string counter;
  bool is_read = false;
  std::int64_t value =
      0;  // Of one that was answered. The first number is 1; a read of 0: none was taken yet.
};

// Whether the counters are linearizable, so that each number is given once and the next one is higher; exact,
// in the time of sorting.
//
// Rules: "duplicate value", "order" (a lower number after a higher one), and "number skipped": more
// numbers are missing than operations of unknown outcome can have taken.
Judgement CheckCounters(std::span<const CounterOperation> history);

}  // namespace cairn::jepsen
