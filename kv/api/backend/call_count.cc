#include "kv/api/backend/call_count.h"

#include <absl/time/time.h>

namespace cairn::kv::api {

void CallCount::End() {
  if (count_.fetch_sub(1) != 1 || !awaited_.load()) return;
  const absl::MutexLock lock(&mu_);
  reached_zero_ = true;
}

bool CallCount::AwaitZero(std::chrono::steady_clock::time_point deadline) {
  const absl::MutexLock lock(&mu_);
  reached_zero_ = false;
  awaited_.store(true);
  const absl::Duration timeout = absl::FromChrono(deadline - std::chrono::steady_clock::now());
  const bool none = count_.load() == 0 || mu_.AwaitWithTimeout(absl::Condition(&reached_zero_), timeout);
  awaited_.store(false);
  return none;
}

}  // namespace cairn::kv::api
