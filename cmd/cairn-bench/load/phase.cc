#include "cmd/cairn-bench/load/phase.h"

#include <absl/time/time.h>

namespace cairn::bench {

void Phase::BeginMeasuring(std::int64_t total) {
  left_ = total;
  bounded_ = total > 0;
  began_ = Clock::now().time_since_epoch().count();  // Stored last: it publishes the fields above.
}

void Phase::Stop(Clock::time_point end) {
  if (stopping_.exchange(true)) return;
  end_ = end.time_since_epoch().count();
  stopped_.Notify();
}

bool Phase::WaitForStop(Clock::time_point until) const {
  const Clock::duration left = until - Clock::now();
  if (left <= Clock::duration::zero()) return stopping();
  return stopped_.WaitForNotificationWithTimeout(absl::FromChrono(left));
}

Phase::Admission Phase::Admit(Clock::time_point time) {
  if (time >= end()) return Admission::kRejected;
  const Clock::rep began = began_.load(std::memory_order_acquire);
  if (began == 0 || time.time_since_epoch().count() < began) return Admission::kWarmingUp;
  if (!bounded_.load(std::memory_order_relaxed)) return Admission::kMeasured;
  if (left_.fetch_sub(1, std::memory_order_relaxed) > 0) return Admission::kMeasured;
  Stop(Clock::time_point::max());
  return Admission::kRejected;
}

}  // namespace cairn::bench
