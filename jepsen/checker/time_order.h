#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cairn::jepsen {

// An operation with its position in the order that the responses imply.
struct OrderedOperation {
  std::int64_t position = 0;  // Equal positions are unordered.
  std::int64_t start = 0;     // The operation took effect within [start, latest].
  std::int64_t latest = 0;
  std::size_t operation = 0;  // Caller-defined ID.
};

// `first` is ordered before `second`, but `second` completed before `first` was invoked.
struct RealTimeViolation {
  std::size_t first = 0;
  std::size_t second = 0;
};

// Checks the order of the positions against real time. Returns one violation, in position order, for each
// operation that completed before an earlier-positioned one was invoked. O(n log n).
std::vector<RealTimeViolation> FindRealTimeViolations(std::vector<OrderedOperation> ordered);

}  // namespace cairn::jepsen
