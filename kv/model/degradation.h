#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

namespace cairn::kv {

// Whether this member makes much less progress than the others, as the watchdog last found. Thread-safe.
class Degradation {
 public:
  enum class Level : std::uint8_t {
    kNone,
    kSlow,     // Still serves, since a client may know no other member.
    kStalled,  // Could complete no write or linearizable read.
  };

  void Set(Level level, std::string cause) {
    const absl::MutexLock lock(&mu_);
    level_ = level;
    cause_ = level == Level::kNone ? "" : std::move(cause);
  }

  [[nodiscard]] bool is_degraded() const { return level_ != Level::kNone; }
  [[nodiscard]] bool rejects_requests() const { return level_ == Level::kStalled; }
  [[nodiscard]] std::string cause() const {  // Empty unless it is degraded.
    const absl::MutexLock lock(&mu_);
    return cause_;
  }

 private:
  std::atomic<Level> level_{Level::kNone};
  mutable absl::Mutex mu_;
  std::string cause_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
