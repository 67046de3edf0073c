#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>

#include "kv/client/client.h"

namespace cairn::kv::client {

struct Subscriber;

// A watch that calls back. All subscriptions of a client share one stream and two threads.
//
// Thread-safe. The client must outlive it.
class Subscription {
 public:
  // Every change after its return is delivered. With a start revision it does not block, and cannot fail.
  // With neither that nor `on_list`, it waits for the callbacks' thread, so a callback gets
  // FailedPrecondition.
  static absl::StatusOr<std::unique_ptr<Subscription>> Open(Client& client, SubscriptionOptions options);
  // Waits for a running callback, unless that calls it. None runs afterwards.
  ~Subscription();

  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  // The callbacks have got all changes up to this revision.
  [[nodiscard]] std::int64_t revision() const;
  // They have also got every change that was committed longer ago than this. In a healthy cluster it stays
  // near the check interval. It is milliseconds::max() until a first list or check.
  [[nodiscard]] std::chrono::milliseconds staleness() const;
  // Why it cannot follow the cluster at present, or OK.
  [[nodiscard]] absl::Status status() const;
  // Waits until revision() has reached that of a write, for example. FailedPrecondition in a callback.
  absl::Status WaitFor(std::int64_t revision, std::chrono::milliseconds timeout) const;

 private:
  Subscription(WatchLoop& loop, std::shared_ptr<Subscriber> subscriber)
      : loop_(loop), subscriber_(std::move(subscriber)) {}

  WatchLoop& loop_;
  const std::shared_ptr<Subscriber> subscriber_;  // Shared with the loop's threads.
};

}  // namespace cairn::kv::client
