#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstddef>
#include <vector>

#include "raft/replica/fairness/fair_queue.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {

// A thread pool with a bounded queue, for work that would block a poller. Threads start on demand; flows
// share their time equally, and the jobs of one flow start in order.
class BlockingPool {
 public:
  explicit BlockingPool(std::size_t max_waiting, std::size_t max_threads = 1);
  ~BlockingPool();  // Runs the queued jobs, then joins.

  // Returns false if the queue is full. Thread-safe.
  bool Run(absl::AnyInvocable<void()> job, raft::Flow flow = {});
  [[nodiscard]] std::size_t waiting() const { return waiting_.load(std::memory_order_relaxed); }

 private:
  struct Job {
    absl::AnyInvocable<void()> run;
    raft::Flow flow;
  };

  void Loop();
  [[nodiscard]] bool HasJobOrStopping() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return stopping_ || !jobs_.empty();
  }

  const std::size_t max_waiting_;
  const std::size_t max_threads_;
  std::atomic<std::size_t> waiting_{0};  // A copy of jobs_.size().
  absl::Mutex mu_;
  raft::FairQueue<Job> jobs_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::size_t idle_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<Thread> threads_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
