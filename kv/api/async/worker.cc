#include "kv/api/async/worker.h"

#include <chrono>
#include <utility>

#include "kv/api/port/net/batch_scheduling.h"

namespace cairn::kv::api {
namespace {

// A job's cost is its duration, which covers the keys that it scans as well as the bytes that it returns.
constexpr std::uint64_t kJobQuantumMicros = 100;

}  // namespace

BlockingPool::BlockingPool(std::size_t max_waiting, std::size_t max_threads)
    : max_waiting_(max_waiting), max_threads_(max_threads), jobs_(kJobQuantumMicros) {}

BlockingPool::~BlockingPool() {
  std::vector<Thread> threads;
  {
    const absl::MutexLock lock(&mu_);
    stopping_ = true;
    threads.swap(threads_);
  }
  for (Thread& thread : threads) thread.Stop();
}

bool BlockingPool::Run(absl::AnyInvocable<void()> job, raft::Flow flow) {
  const absl::MutexLock lock(&mu_);
  if (jobs_.size() >= max_waiting_) return false;
  jobs_.Push(flow, kJobQuantumMicros, {.run = std::move(job), .flow = flow});
  waiting_.store(jobs_.size(), std::memory_order_relaxed);
  if (jobs_.size() > idle_ && threads_.size() < max_threads_) {
    threads_.emplace_back("cairn-worker", [this] { Loop(); });
  }
  return true;
}

void BlockingPool::Loop() {
  BatchScheduling::ResetThread();
  for (;;) {
    Job job;
    {
      const absl::MutexLock lock(&mu_);
      ++idle_;
      mu_.Await(absl::Condition(this, &BlockingPool::HasJobOrStopping));
      --idle_;
      if (jobs_.empty()) return;
      job = jobs_.Pop();
      waiting_.store(jobs_.size(), std::memory_order_relaxed);
    }
    const auto began = std::chrono::steady_clock::now();
    job.run();
    const auto micros = (std::chrono::steady_clock::now() - began) / std::chrono::microseconds(1);
    const absl::MutexLock lock(&mu_);
    jobs_.Charge(job.flow, static_cast<std::uint64_t>(micros));
  }
}

}  // namespace cairn::kv::api
