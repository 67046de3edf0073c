#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::kv {

enum class Fault : std::uint8_t {
  kDamage,      // Some data is unreadable. The rest is covered by checksums and is correct.
  kDivergence,  // The data is readable, but differs from the majority's.
};

// Records that this member's data is corrupt, as detected by a read, the scrub or the digest comparison. A
// corrupt member serves no requests from its data and gives up leadership. It still votes and keeps the log,
// which has its own checksums, because the quorum may need it.
//
// The state lasts until the data is replaced. Thread-safe.
class Fitness {
 public:
  // `finding` describes the corruption and its location. Only the first call has an effect.
  void Lose(Fault fault, std::string_view finding) {
    absl::MutexLock lock(&mu_);
    if (lost()) return;
    finding_ = finding;
    fault_ = fault;
    lost_.store(true, std::memory_order_release);
  }

  [[nodiscard]] bool lost() const { return lost_.load(std::memory_order_acquire); }

  // REQUIRES: is_corrupt().
  [[nodiscard]] Fault fault() const {
    absl::MutexLock lock(&mu_);
    return fault_;
  }

  // Empty unless is_corrupt().
  [[nodiscard]] std::string finding() const {
    absl::MutexLock lock(&mu_);
    return finding_;
  }

 private:
  std::atomic<bool> lost_{false};  // Written under mu_.
  mutable absl::Mutex mu_;
  std::string finding_ ABSL_GUARDED_BY(mu_);
  Fault fault_ ABSL_GUARDED_BY(mu_) = Fault::kDamage;
};

}  // namespace cairn::kv
