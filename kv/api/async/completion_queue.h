#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "kv/api/port/net/event_loop.h"

namespace cairn::kv::api {

// An entry of a CompletionQueue; a member or base of the object that it wakes.
class Completion {
 public:
  virtual void OnCompletion() = 0;  // On the poller's thread.

 protected:
  ~Completion() = default;

 private:
  friend class CompletionQueue;
  Completion* next_ = nullptr;
};

// Passes finished work from other threads to a poller. Only the first push of a batch wakes its loop: a
// wake-up costs the applier microseconds, a push nanoseconds.
class CompletionQueue {
 public:
  explicit CompletionQueue(EventLoop& loop) : loop_(loop) {}

  // Any thread. `completion` must not be moved or pushed again until its OnCompletion() is called.
  void Push(Completion& completion);
  // Delivers one batch, oldest first, if the loop has been woken for it.
  void Deliver();

 private:
  EventLoop& loop_;
  std::atomic<Completion*> newest_{nullptr};
  // Delivery waits for the wake-up, or the poller could end while a Push() still uses its loop.
  bool woken_ = false;
};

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
    pending_.push_back({.request = std::move(request)});
    return CallbackFor(first_number_ + pending_.size() - 1);
  }
  // Discards the result of front(), and returns the callback for another. REQUIRES: it has a result.
  absl::AnyInvocable<void(Result)> RepeatFront() {
    front().result.reset();
    return CallbackFor(first_number_);
  }
  [[nodiscard]] const std::deque<Pending>& pending() const { return pending_; }
  [[nodiscard]] std::deque<Pending>& pending() { return pending_; }  // Only Add() and Pop() may resize it.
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

  absl::AnyInvocable<void(Result)> CallbackFor(std::uint64_t number) {
    const absl::MutexLock lock(&mu_);
    ++in_flight_;
    return [this, number](Result result) { StoreResult(number, std::move(result)); };
  }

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
