#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation on an unordered queue.
struct QueueOperation {
  enum class Kind : std::uint8_t { kEnqueue, kDequeue, kDrain };  // A drain dequeues everything.

  Call call;
  std::string queue;
  Kind kind = Kind::kEnqueue;
  std::vector<std::string> elements = {};  // Set for a dequeue or drain only if it completed.
};

// Checks that the unordered queues are linearizable. Exact except for drains, O(n log n).
//
// Rules: "unknown element" (never enqueued), "duplicate dequeue", "order" (dequeued before its enqueue was
// invoked), "lost element" (missing from a later drain, and no dequeue of unknown outcome explains it).
Analysis CheckQueues(std::span<const QueueOperation> history);

}  // namespace cairn::jepsen
