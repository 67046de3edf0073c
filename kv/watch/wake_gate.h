#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <utility>

namespace cairn::kv {

// Guards a stream's wake callback: once Close() returns, it is not running and never runs again. Calls are
// serialized and hold no lock. Thread-safe; shared by the stream and the threads that wake it.
class WakeGate {
 public:
  explicit WakeGate(absl::AnyInvocable<void()> wake) : wake_(std::move(wake)) {}

  void Call() {
    absl::MutexLock lock(&mu_);
    ++pending_calls_;
    if (calling_) return;  // The thread already in the callback repeats it.
    calling_ = true;
    while (pending_calls_ > 0 && !closed_) {
      --pending_calls_;
      mu_.Unlock();
      wake_();
      mu_.Lock();
    }
    calling_ = false;
  }

  // Waits for a call in flight. Must not be called by the callback.
  void Close() {
    absl::MutexLock lock(&mu_);
    closed_ = true;
    mu_.Await(absl::Condition(+[](bool* calling) { return !*calling; }, &calling_));
  }

 private:
  absl::Mutex mu_;
  int pending_calls_ ABSL_GUARDED_BY(mu_) = 0;
  bool calling_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  absl::AnyInvocable<void()> wake_;  // Called by the thread that set calling_.
};

}  // namespace cairn::kv
