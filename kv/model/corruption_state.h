#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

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

}  // namespace cairn::kv
