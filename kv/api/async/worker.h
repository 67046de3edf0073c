#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <deque>
#include <thread>
#include <vector>

namespace cairn::kv::api {

// A thread pool with a bounded queue, for work that would block a poller. Threads start on demand; with one
// thread, jobs run in order.
class Worker {
 public:
  explicit Worker(std::size_t max_waiting, std::size_t max_threads = 1)
      : max_waiting_(max_waiting), max_threads_(max_threads) {}
  ~Worker();  // Runs the queued jobs, then joins.

  // Returns false if the queue is full. Thread-safe.
  bool Run(absl::AnyInvocable<void()> job);

 private:
  void Loop();
  [[nodiscard]] bool HasJobOrStopping() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return stopping_ || !jobs_.empty();
  }

  const std::size_t max_waiting_;
  const std::size_t max_threads_;
  absl::Mutex mu_;
  std::deque<absl::AnyInvocable<void()>> jobs_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::size_t idle_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<std::thread> threads_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
