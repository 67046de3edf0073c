#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>

namespace cairn::kv::api {

// Counts calls in flight and lets one thread at a time wait for zero. Thread-safe; without a waiter, an
// update costs one atomic operation.
class CallCount {
 public:
  // Returns the new count.
  std::size_t Begin() { return count_.fetch_add(1) + 1; }
  void End();
  [[nodiscard]] std::size_t value() const { return count_.load(std::memory_order_relaxed); }

  // Returns true once the count has been zero at any moment, even if it rose again; false at `deadline`.
  bool AwaitZero(std::chrono::steady_clock::time_point deadline);

 private:
  // Sequentially consistent, like `awaited_`: either End() sees the waiter, or the waiter sees 0.
  std::atomic<std::size_t> count_{0};
  std::atomic<bool> awaited_{false};
  absl::Mutex mu_;
  bool reached_zero_ ABSL_GUARDED_BY(mu_) = false;  // Since the last AwaitZero() began.
};

}  // namespace cairn::kv::api
