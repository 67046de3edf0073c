#pragma once

#include <absl/time/time.h>

#include <chrono>

namespace cairn::kv {

// The time for deadlines and intervals: unlike absl::Now(), it does not change when the wall clock is set.
// It is no date. Abseil's and gRPC's deadlines are dates, so give them TimeUntil() as a timeout.
inline absl::Time MonotonicNow() {
  return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

inline absl::Duration TimeUntil(absl::Time monotonic) { return monotonic - MonotonicNow(); }

}  // namespace cairn::kv
