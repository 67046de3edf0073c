#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation on a grow-only set: adds an element, or reads the whole set.
struct SetOperation {
  Call call;
  std::string set;
  bool is_read = false;
  std::int64_t element = 0;                 // For an add; unique per set.
  std::vector<std::int64_t> elements = {};  // The result of a completed read, in any order.
};

// Checks that the sets are linearizable. Exact, O(n log n) in the size of the reads.
//
// Rules: "lost element" (missing from all later reads), "stale read" (missing from one read, present in later
// ones), "unknown element", "refused element", "duplicate element", "order" (several reads conflict).
// Elements added after the last read are unchecked, and counted in a note.
Analysis CheckSets(std::span<const SetOperation> history);

}  // namespace cairn::jepsen
