#include "kv/api/async/worker.h"

#include <pthread.h>

#include <utility>

#include "kv/api/net/batch_scheduling.h"

namespace cairn::kv::api {

Worker::~Worker() {
  std::vector<std::thread> threads;
  {
    const absl::MutexLock lock(&mu_);
    stopping_ = true;
    threads.swap(threads_);
  }
  for (std::thread& thread : threads) thread.join();
}

bool Worker::Run(absl::AnyInvocable<void()> job) {
  const absl::MutexLock lock(&mu_);
  if (jobs_.size() >= max_waiting_) return false;
  jobs_.push_back(std::move(job));
  if (jobs_.size() > idle_ && threads_.size() < max_threads_) {
    pthread_setname_np(threads_.emplace_back([this] { Loop(); }).native_handle(), "cairn-worker");
  }
  return true;
}

void Worker::Loop() {
  BatchScheduling::ResetThread();
  for (;;) {
    absl::AnyInvocable<void()> job;
    {
      const absl::MutexLock lock(&mu_);
      ++idle_;
      mu_.Await(absl::Condition(this, &Worker::HasJobOrStopping));
      --idle_;
      if (jobs_.empty()) return;
      job = std::move(jobs_.front());
      jobs_.pop_front();
    }
    job();
  }
}

}  // namespace cairn::kv::api
