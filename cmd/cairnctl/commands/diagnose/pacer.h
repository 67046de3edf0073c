#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <optional>

namespace cairn::ctl {

// A rate limiter. Missed slots are dropped, so that no burst follows a server stall. The caller supplies the
// time. Thread-safe.
class Pacer {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // REQUIRES: per_second > 0.
  Pacer(int per_second, Time start, Time end)
      : interval_(std::chrono::nanoseconds(std::chrono::seconds(1)) / per_second), end_(end), next_(start) {}

  // Reserves the next slot, at `now` or later. Returns nullopt after the end.
  std::optional<Time> Next(Time now) ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::MutexLock lock(&mu_);
    const Time slot = next_ > now ? next_ : now;
    if (slot >= end_) return std::nullopt;
    next_ = slot + interval_;
    return slot;
  }

 private:
  const std::chrono::nanoseconds interval_;
  const Time end_;
  absl::Mutex mu_;
  Time next_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::ctl
