#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/call.h"
#include "jepsen/checker/judgement.h"

namespace cairn::jepsen {

// Puts an element into a queue, or takes elements out.
struct QueueOperation {
  enum class Kind : std::uint8_t { kEnqueue, kDequeue, kDrain };  // A drain takes all there is.

  Call call;
  std::string queue;
  Kind kind = Kind::kEnqueue;
  std::vector<std::string> elements = {};  // Of one that takes: when it was answered.
};

// Whether the queues are linearizable, if they may give their elements in any order; exact but for drains, in
// the time of sorting.
//
// Rules: "unknown element" (nobody put it in), "duplicate dequeue" (more often than it was put in), "order"
// (it was given before somebody can have put it in), and "lost element": it was not there for a drain that
// began after it had been put in, and nobody of unknown outcome can have taken it.
Judgement CheckQueues(std::span<const QueueOperation> history);

}  // namespace cairn::jepsen
