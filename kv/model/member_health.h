#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace cairn::kv {

enum class CorruptionKind : std::uint8_t {
  kDamage,      // Some data is unreadable. The rest is covered by checksums and is correct.
  kDivergence,  // The data is readable, but differs from the majority's.
};

// Records that this member's data is corrupt, as detected by a read, the scrub or the digest comparison. A
// corrupt member serves no requests from its data and gives up leadership. It still votes and keeps the log,
// which has its own checksums, because the quorum may need it.
//
// The state lasts until the data is replaced. Thread-safe.
class CorruptionState {
 public:
  // `finding` describes the corruption and its location. Only the first call has an effect.
  void MarkCorrupt(CorruptionKind kind, std::string_view finding) {
    absl::MutexLock lock(&mu_);
    if (is_corrupt()) return;
    finding_ = finding;
    kind_ = kind;
    corrupt_.store(true, std::memory_order_release);
  }

  [[nodiscard]] bool is_corrupt() const { return corrupt_.load(std::memory_order_acquire); }

  // REQUIRES: is_corrupt().
  [[nodiscard]] CorruptionKind kind() const {
    absl::MutexLock lock(&mu_);
    return kind_;
  }

  // Empty unless is_corrupt().
  [[nodiscard]] std::string finding() const {
    absl::MutexLock lock(&mu_);
    return finding_;
  }

 private:
  std::atomic<bool> corrupt_{false};  // Written under mu_.
  mutable absl::Mutex mu_;
  std::string finding_ ABSL_GUARDED_BY(mu_);
  CorruptionKind kind_ ABSL_GUARDED_BY(mu_) = CorruptionKind::kDamage;
};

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
