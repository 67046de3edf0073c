#pragma once

#include <absl/time/time.h>

#include <chrono>
#include <compare>

namespace cairn::kv {

// The time for deadlines and intervals: unlike an absl::Time, it does not change when the wall clock is set.
// Abseil's and gRPC's deadlines are dates, so give them TimeUntil() as a timeout.
class MonotonicTime {
 public:
  MonotonicTime() = default;  // Before every reading of the clock.

  static MonotonicTime Never() { return MonotonicTime(absl::InfiniteDuration()); }

  friend MonotonicTime MonotonicNow();
  friend MonotonicTime operator+(MonotonicTime time, absl::Duration step) {
    return MonotonicTime(time.reading_ + step);
  }
  friend MonotonicTime operator-(MonotonicTime time, absl::Duration step) { return time + -step; }
  friend absl::Duration operator-(MonotonicTime later, MonotonicTime earlier) {
    return later.reading_ - earlier.reading_;
  }
  friend bool operator==(MonotonicTime a, MonotonicTime b) = default;
  friend std::strong_ordering operator<=>(MonotonicTime a, MonotonicTime b) {
    return std::compare_strong_order_fallback(a.reading_, b.reading_);
  }

 private:
  explicit MonotonicTime(absl::Duration reading) : reading_(reading) {}

  absl::Duration reading_ = -absl::InfiniteDuration();
};

inline MonotonicTime MonotonicNow() {
  return MonotonicTime(absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()));
}

inline absl::Duration TimeUntil(MonotonicTime time) { return time - MonotonicNow(); }

}  // namespace cairn::kv
