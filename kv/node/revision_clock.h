#pragma once

#include <chrono>

#include "kv/store/stamps/step_filter.h"

namespace cairn::kv::node {

// The process's clock for the times of revisions: the system clock behind a StepFilter.
class RevisionClock {
 public:
  static WallTime Read() { return filter().Filter(WallTimeNow(), MonotonicMs()); }
  static void Track() { filter().Track(WallTimeNow(), MonotonicMs()); }

 private:
  static std::int64_t MonotonicMs() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  }
  static StepFilter& filter() {
    static StepFilter filter(WallTimeNow(), MonotonicMs());
    return filter;
  }
};

}  // namespace cairn::kv::node
