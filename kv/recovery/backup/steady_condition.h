#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <algorithm>
#include <condition_variable>

namespace cairn::kv::recovery {

// A condition variable whose timeouts follow the monotonic clock. Abseil's follow the wall clock, so setting
// that back by an hour makes them an hour longer. Thread-safe.
class SteadyCondition {
 public:
  // Returns `done()`. Whoever makes that true must call SignalAll().
  template <typename Predicate>
  bool Await(absl::Mutex& mu, absl::Duration timeout, Predicate done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    constexpr absl::Duration kLongest = absl::Hours(1'000'000);  // The deadline must not overflow.
    Lockable lockable{mu};
    return condition_.wait_for(lockable, absl::ToChronoNanoseconds(std::min(timeout, kLongest)), done);
  }
  void SignalAll() { condition_.notify_all(); }

 private:
  struct Lockable {
    absl::Mutex& mu;
    void lock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Lock(); }
    void unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Unlock(); }
  };

  std::condition_variable_any condition_;
};

}  // namespace cairn::kv::recovery
