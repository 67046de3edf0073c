#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <utility>

namespace cairn::raft {

// Lets one thread block for the outcome of a request, such as a proposal or a read barrier.
class AwaitedStatus {
 public:
  // The request's callback. Any thread may call it, once, also after the waiter has gone.
  [[nodiscard]] auto Setter() const {
    return [promise = promise_](absl::Status status) { promise->set_value(std::move(status)); };
  }

  [[nodiscard]] absl::Status Wait() const { return future_.get(); }
  // Nullopt on timeout, after which it may be called again. Uses the monotonic clock.
  [[nodiscard]] std::optional<absl::Status> WaitFor(std::chrono::nanoseconds timeout) const {
    if (future_.wait_for(timeout) != std::future_status::ready) return std::nullopt;
    return Wait();
  }

 private:
  std::shared_ptr<std::promise<absl::Status>> promise_ = std::make_shared<std::promise<absl::Status>>();
  std::shared_future<absl::Status> future_ = promise_->get_future();
};

}  // namespace cairn::raft
