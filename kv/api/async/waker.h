#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include "kv/api/async/completion_queue.h"

namespace cairn::kv::api {

// Lets the watch hub wake an object on a poller. Both share it, because the hub may call while that object is
// being destroyed. Thread-safe.
class Waker {
 public:
  Waker(CompletionQueue& completions, Completion& completion)
      : completions_(completions), completion_(&completion) {}

  void Wake() {
    const absl::MutexLock lock(&mu_);
    if (completion_ == nullptr || pending_) return;
    pending_ = true;
    completions_.Push(*completion_);
  }
  // Call at the start of OnCompletion().
  void Delivered() {
    const absl::MutexLock lock(&mu_);
    pending_ = false;
  }
  // Returns false while the completion is queued. After true, it is never queued again.
  [[nodiscard]] bool DetachUnlessPending() {
    const absl::MutexLock lock(&mu_);
    if (pending_) return false;
    completion_ = nullptr;
    return true;
  }

 private:
  CompletionQueue& completions_;
  absl::Mutex mu_;
  Completion* completion_ ABSL_GUARDED_BY(mu_);
  bool pending_ ABSL_GUARDED_BY(mu_) = false;  // The completion is queued and must stay alive.
};

}  // namespace cairn::kv::api
