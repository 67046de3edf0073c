#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <vector>

#include "kv/client/kv.h"
#include "kv/client/watch_options.h"
#include "kv/client/watch_set.h"

namespace cairn::kv::client {

// One subscription, as the loop sees it. From WatchLoop::Add() on, the loop's mutex guards all but `options`.
struct Subscriber {
  // The store had this revision at some time after `asked`.
  struct Check {
    SteadyTime asked;
    std::int64_t revision = 0;
  };
  struct State {
    std::int64_t revision = 0;
    std::optional<SteadyTime> current_at = {};  // Every change that was committed by then has been delivered.
    absl::Status failure = {};
  };

  explicit Subscriber(SubscriptionOptions given) : options(std::move(given)) {
    state.revision = std::max<std::int64_t>(options.watch.start_revision, 1) - 1;
  }

  // The callback has got a list that was requested at `asked`.
  void OnListed(const pb::ResponseHeader& header, SteadyTime asked);
  // Moves `current_at` to the checks whose revisions it has reached.
  void Settle(const std::optional<Check>& newest);

  const SubscriptionOptions options;
  State state;
  pb::ResponseHeader listed;             // Of the last list.
  std::optional<Check> behind;           // The oldest check whose revision it has not reached.
  std::optional<WatchSet::Id> watch_id;  // Unset while it has no watch.
  bool is_removed = false;
};

// Runs the subscriptions of a client. One thread polls their stream and calls back. The other makes the calls
// that block: lists, and the checks that bound the staleness. Both start with the first subscription.
//
// Thread-safe. `kv` and `endpoints` must outlive it, and it must outlive the subscriptions.
class WatchLoop {
 public:
  WatchLoop(Endpoints& endpoints, Kv& kv) : endpoints_(endpoints), kv_(kv) {}
  ~WatchLoop();  // Waits for a read in flight.

  WatchLoop(const WatchLoop&) = delete;
  WatchLoop& operator=(const WatchLoop&) = delete;

  void Add(const std::shared_ptr<Subscriber>& subscriber);
  // Waits for its callback, if another thread runs that.
  void Remove(const std::shared_ptr<Subscriber>& subscriber);
  // The failure is the subscriber's own, or else that of the loop.
  Subscriber::State StateOf(const Subscriber& subscriber);
  absl::Status WaitFor(const Subscriber& subscriber, std::int64_t revision,
                       std::chrono::milliseconds timeout);

 private:
  using Lock = std::unique_lock<std::mutex>;

  struct Arrival {
    std::shared_ptr<Subscriber> subscriber;
    std::optional<pb::RangeResponse> keys = {};  // A new list, for the callback.
    SteadyTime asked = {};
  };

  // All these require the mutex. Those that take the lock release it for I/O and callbacks.
  void WakeStream();
  [[nodiscard]] absl::Status FailureOf(const Subscriber& subscriber) const;

  // On the stream's thread.
  void RunStream();
  void Begin(Arrival arrival, Lock& lock);
  void Poll(Lock& lock);
  void OnUpdate(WatchSet::Update& update, Lock& lock);
  void CallBack(const Subscriber& subscriber, Lock& lock, absl::FunctionRef<void()> callback);

  // On the reading thread.
  void RunReads();
  void Check(Lock& lock);
  void ListAgain(Lock& lock);

  Endpoints& endpoints_;
  Kv& kv_;

  std::mutex mu_;                   // Guards all that follows. Only the stream's thread polls `set_`.
  std::condition_variable work_;    // For the two threads.
  std::condition_variable change_;  // For WaitFor() and Remove().
  std::set<std::shared_ptr<Subscriber>> subscribers_;
  // A subscriber is in at most one of these three.
  std::deque<Arrival> arrivals_;
  std::map<WatchSet::Id, std::shared_ptr<Subscriber>> watching_;
  std::deque<std::shared_ptr<Subscriber>> to_list_;
  std::vector<WatchSet::Id> to_remove_;
  std::unique_ptr<WatchSet> set_;  // Null while there is no watch.
  const Subscriber* in_callback_ = nullptr;
  bool wants_progress_ = false;
  std::optional<std::uint64_t>
      checked_member_;  // It has just responded to a check that found a watch behind.
  std::optional<Subscriber::Check> newest_check_;
  SteadyTime next_check_ = SteadyTime::max();
  SteadyTime next_list_;
  absl::Status check_failure_;
  absl::Status stream_failure_;
  bool stops_ = false;
  std::thread stream_thread_;
  std::thread read_thread_;
};

}  // namespace cairn::kv::client
