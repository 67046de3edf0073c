#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace cairn::kv {

// A rate-limited warning, for events that remote parties can trigger. At most kBurst lines are logged per
// kWindow; the next line counts those that were dropped. Thread-safe.
class LimitedWarning {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr int kBurst = 5;
  static constexpr std::chrono::seconds kWindow{30};

  explicit LimitedWarning(std::string message) : message_(std::move(message)) {}

  void Log(const std::string& cause, Clock::time_point now = Clock::now());

 private:
  const std::string message_;
  absl::Mutex mu_;
  Clock::time_point window_end_ ABSL_GUARDED_BY(mu_);
  int logged_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t suppressed_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
