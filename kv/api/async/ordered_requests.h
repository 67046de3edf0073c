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

// What a stream's client has asked and not been answered yet, in its order: the results come in any. For the
// drivers of such streams to derive from. On the poller's thread, but for the callbacks.
template <typename Request, typename Result>
class OrderedRequests : private Mail {
 protected:
  struct Unanswered {
    Request request;
    std::optional<Result> result = std::nullopt;
  };

  explicit OrderedRequests(Mailbox& mailbox) : mailbox_(mailbox) {}
  ~OrderedRequests() = default;

  // It has its result now, which may have to wait for others, or for the client.
  virtual void OnArrival(Unanswered& /*one*/) {}
  // Some requests have their results now. May destroy the object.
  virtual void OnResults() = 0;

  // What is returned has to be called once, by any thread; the object must stay until settled().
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

  // No result is to come.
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
  std::uint64_t first_number_ = 0;  // Of the front; results are told apart by these.

  mutable absl::Mutex mu_;
  std::vector<Arrived> arrived_ ABSL_GUARDED_BY(mu_);
  std::size_t on_their_way_ ABSL_GUARDED_BY(mu_) = 0;
  bool in_mailbox_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::kv::api
