#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();

// The invocation and completion of an operation, common to all workloads. Times are in nanoseconds.
struct Call {
  std::int64_t process = 0;
  std::int64_t start = 0;
  std::int64_t end = kNever;
  CallOutcome outcome = CallOutcome::kOk;
  std::int64_t revision = 0;  // From the response header; 0 if absent.
  std::size_t operation = 0;  // Index in the history.

  bool ok() const { return outcome == CallOutcome::kOk; }
  // The latest time at which the operation can have taken effect.
  std::int64_t latest() const { return ok() ? end : kNever; }
};

// "process 3 from 1.200 s to 1.203 s".
std::string Describe(const Call& call);
// "1.200 s".
std::string Seconds(std::int64_t nanoseconds);

}  // namespace cairn::jepsen
