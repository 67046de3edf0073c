#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>

#include "kv/api/backend/options.h"
#include "kv/api/protocol/wire.h"
#include "kv/store/response/spill_files.h"
#include "raft/replica/fairness/fair_queue.h"
#include "raft/replica/priority.h"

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

// Admits unary requests up to the limits on requests in flight; the others wait in a fair queue. Small
// and large requests have a queue each, so that a bulk load does not delay a small write. Thread-safe.
class RequestQueue {
 public:
  // OK: the request is admitted. Called once, from any thread; must not block.
  using Wake = absl::AnyInvocable<void(absl::Status)>;

  // `pending` counts every request, waiting or not, from before TryEnter() until just before Leave().
  RequestQueue(const ApiOptions& options, const CallCount& pending, std::atomic<std::size_t>& bytes_in_flight,
               SpillFiles& files)
      : options_(options), pending_(pending), bytes_in_flight_(bytes_in_flight), files_(files) {}

  // False: the request has to Wait().
  [[nodiscard]] bool TryEnter(std::size_t bytes, raft::Priority priority);
  // Queues the request, and moves it to a file once waiting requests
  // exceed the in-flight byte limit. Returns false, without calling `wake`, if there is no space and no
  // heavier flow to take it from. `cancelled` must stay valid until `wake` is called.
  [[nodiscard]] bool Wait(raft::Flow flow, Bytes& request, const std::atomic<bool>& cancelled, Wake wake);
  // Must be called for every admitted request.
  void Leave(std::size_t bytes);

  // Fails the cancelled requests.
  void Tick();
  [[nodiscard]] std::size_t waiting() const { return small_.size.load() + large_.size.load(); }

 private:
  struct Waiter {
    std::size_t bytes = 0;
    std::size_t memory_bytes = 0;
    const std::atomic<bool>* cancelled = nullptr;
    Wake wake;
  };
  struct Queue {
    raft::FairQueue<Waiter> waiters{raft::kCostQuantum};  // Guarded by mu_.
    std::atomic<std::size_t> size{0};                     // Invariant: waiters.size().
  };

  [[nodiscard]] Queue& QueueFor(std::size_t bytes);
  [[nodiscard]] bool TryReserve(std::size_t bytes, raft::Priority priority, std::size_t requests);
  [[nodiscard]] std::size_t RequestsInFlight() const;
  [[nodiscard]] bool MaybeDisplaceFor(raft::Flow flow, std::size_t bytes);
  void WakeRemoved(Queue& queue, Waiter waiter, absl::Status status);
  void AdmitWaiting();
  bool MaybeAdmitFirst(Queue& queue) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ApiOptions& options_;
  const CallCount& pending_;
  std::atomic<std::size_t>& bytes_in_flight_;  // Streams count there too.
  SpillFiles& files_;
  std::atomic<std::size_t> large_in_flight_{0};
  std::atomic<std::size_t> waiting_memory_bytes_{0};

  absl::Mutex mu_;
  Queue small_;
  Queue large_;
};

}  // namespace cairn::kv::api
