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

#include "kv/api/async/mailbox.h"

namespace cairn::kv::api {

// Base for stream drivers that respond in request order although results arrive in any order. Only the
// callbacks may run outside the poller's thread.
template <typename Request, typename Result>
class OrderedRequests : private Mail {
 protected:
  struct Unanswered {
    Request request;
    std::optional<Result> result = std::nullopt;
  };

  explicit OrderedRequests(Mailbox& mailbox) : mailbox_(mailbox) {}
  ~OrderedRequests() = default;

  // Called for each result, which may still have to wait for earlier ones or for the client.
  virtual void OnArrival(Unanswered& /*one*/) {}
  // Called after a batch of results. May destroy the object.
  virtual void OnResults() = 0;

  // The returned callback must be called once, on any thread. The object must live until idle().
  absl::AnyInvocable<void(Result)> Add(Request request) {
    const std::uint64_t number = first_number_ + unanswered_.size();
    unanswered_.push_back({.request = std::move(request)});
    const absl::MutexLock lock(&mu_);
    ++on_their_way_;
    return [this, number](Result result) { HasResult(number, std::move(result)); };
  }
  [[nodiscard]] const std::deque<Unanswered>& unanswered() const { return unanswered_; }
  [[nodiscard]] Unanswered& front() { return unanswered_.front(); }
  void Pop() {
    unanswered_.pop_front();
    ++first_number_;
  }

  // Whether all results have been delivered.
  [[nodiscard]] bool settled() const {
    const absl::MutexLock lock(&mu_);
    return on_their_way_ == 0 && !in_mailbox_;
  }

 private:
  struct Arrived {
    std::uint64_t number;
    Result result;
  };

  void HasResult(std::uint64_t number, Result result) {
    const absl::MutexLock lock(&mu_);
    --on_their_way_;
    arrived_.push_back({.number = number, .result = std::move(result)});
    if (!std::exchange(in_mailbox_, true)) mailbox_.Push(*this);
  }

  void OnMail() final {
    std::vector<Arrived> arrived;
    {
      const absl::MutexLock lock(&mu_);
      in_mailbox_ = false;
      arrived.swap(arrived_);
    }
    for (Arrived& one : arrived) {
      Unanswered& waiting = unanswered_[static_cast<std::size_t>(one.number - first_number_)];
      waiting.result = std::move(one.result);
      OnArrival(waiting);
    }
    OnResults();
  }

  Mailbox& mailbox_;
  std::deque<Unanswered> unanswered_;
  std::uint64_t first_number_ = 0;  // Sequence number of front().

  mutable absl::Mutex mu_;
  std::vector<Arrived> arrived_ ABSL_GUARDED_BY(mu_);
  std::size_t on_their_way_ ABSL_GUARDED_BY(mu_) = 0;
  bool in_mailbox_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::kv::api
