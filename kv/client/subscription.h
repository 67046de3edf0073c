#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "kv/client/client.h"

namespace cairn::kv::client {

struct Subscriber;

// The callbacks of all subscriptions of a client run on one thread, with no lock held, so one that blocks
// delays the others. They may make calls, and open and destroy subscriptions. Any may be empty.
struct SubscriptionOptions {
  // Its `first` and `open_timeout` are not used.
  WatchOptions watch = {};
  // Gets the events of whole revisions, and with `watch.progress_notify` also responses without any.
  std::function<void(pb::WatchResponse& response)> on_events = {};
  // If set, the subscription never ends. It reads all keys of the range again whenever it cannot continue, as
  // after a compaction, and passes them here. Without a start revision, Open() passes the first list itself.
  std::function<void(pb::RangeResponse& keys)> on_list = {};
  // Without `on_list`, gets the error that ends the subscription, as from Watcher::Next().
  std::function<void(const absl::Status& status)> on_end = {};
  // How often a linearizable read confirms that it is current. One read serves all subscriptions.
  std::chrono::milliseconds check_interval{2000};
  CallOptions call = {};  // For each page of a list.
};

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
