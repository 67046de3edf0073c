#include "kv/telemetry/log/limited_warning.h"

#include "kv/telemetry/log/log.h"

namespace cairn::kv {

void LimitedWarning::Log(const std::string& cause, Clock::time_point now) {
  absl::ReleasableMutexLock lock(&mu_);
  if (now >= window_end_) {
    window_end_ = now + kWindow;
    logged_ = 0;
  }
  if (logged_ == kBurst) {
    ++suppressed_;
    return;
  }
  ++logged_;
  const std::uint64_t suppressed = std::exchange(suppressed_, 0);
  lock.Release();
  LogWarning(message_, {{"cause", cause}, {"suppressed", std::to_string(suppressed)}});
}

}  // namespace cairn::kv
