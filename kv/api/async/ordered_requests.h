#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "kv/api/async/completion_queue.h"

namespace cairn::kv::api {

// Base for stream drivers that respond in request order although results arrive in any order. Only the
// callbacks may run outside the poller's thread.
template <typename Request, typename Result>
class OrderedRequests : private Completion {
 protected:
  struct Pending {
    Request request;
    std::optional<Result> result = std::nullopt;
  };

  explicit OrderedRequests(CompletionQueue& completions) : completions_(completions) {}
  ~OrderedRequests() = default;

  // Called for each result, which may still have to wait for earlier ones or for the client.
  virtual void OnArrival(Pending& /*one*/) {}
  // Called after a batch of results. May destroy the object.
  virtual void OnResults() = 0;

  // The returned callback must be called once, on any thread. The object must live until idle().
  absl::AnyInvocable<void(Result)> Add(Request request) {
    const std::uint64_t number = first_number_ + pending_.size();
    pending_.push_back({.request = std::move(request)});
    const absl::MutexLock lock(&mu_);
    ++in_flight_;
    return [this, number](Result result) { StoreResult(number, std::move(result)); };
  }
  [[nodiscard]] const std::deque<Pending>& pending() const { return pending_; }
  [[nodiscard]] Pending& front() { return pending_.front(); }
  void Pop() {
    pending_.pop_front();
    ++first_number_;
  }

  // Whether all results have been delivered.
  [[nodiscard]] bool idle() const {
    const absl::MutexLock lock(&mu_);
    return in_flight_ == 0 && !queued_;
  }

 private:
  struct Arrived {
    std::uint64_t number;
    Result result;
  };

  void StoreResult(std::uint64_t number, Result result) {
    const absl::MutexLock lock(&mu_);
    --in_flight_;
    arrived_.push_back({.number = number, .result = std::move(result)});
    if (!std::exchange(queued_, true)) completions_.Push(*this);
  }

  void OnCompletion() final {
    std::vector<Arrived> arrived;
    {
      const absl::MutexLock lock(&mu_);
      queued_ = false;
      arrived.swap(arrived_);
    }
    for (Arrived& entry : arrived) {
      Pending& waiting = pending_[static_cast<std::size_t>(entry.number - first_number_)];
      waiting.result = std::move(entry.result);
      OnArrival(waiting);
    }
    OnResults();
  }

  CompletionQueue& completions_;
  std::deque<Pending> pending_;
  std::uint64_t first_number_ = 0;  // Sequence number of front().

  mutable absl::Mutex mu_;
  std::vector<Arrived> arrived_ ABSL_GUARDED_BY(mu_);
  std::size_t in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  bool queued_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::kv::api
