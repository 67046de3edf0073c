#include "kv/client/watch_loop.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/client/failure.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kOpenTimeout{3000};
constexpr milliseconds kListRetryPause{500};
// Bounds the wait of the client's destructor.
constexpr milliseconds kMaxPageTimeout{60'000};

// The captures of a removed subscriber's callbacks may own other subscriptions, whose destructors take the
// lock.
void DropIfRemoved(std::shared_ptr<Subscriber> subscriber, std::unique_lock<std::mutex>& lock) {
  if (!subscriber->is_removed) return;
  lock.unlock();
  subscriber.reset();
  lock.lock();
}

}  // namespace

void Subscriber::OnListed(const pb::ResponseHeader& header, SteadyTime asked) {
  listed = header;
  state = {.revision = header.revision(), .current_at = asked};
  behind.reset();
}

void Subscriber::Settle(const std::optional<Check>& newest) {
  if (behind && state.revision >= behind->revision)
    state.current_at = std::exchange(behind, std::nullopt)->asked;
  // A check from before the last list may be one of another store.
  if (!newest || newest->asked <= state.current_at) return;
  if (state.revision >= newest->revision) {
    state.current_at = newest->asked;
    behind.reset();
  } else if (!behind) {
    behind = newest;
  }
}

WatchLoop::~WatchLoop() {
  {
    const Lock lock(mu_);
    stops_ = true;
    WakeStream();
  }
  if (stream_thread_.joinable()) stream_thread_.join();
  if (read_thread_.joinable()) read_thread_.join();
}

// --- The callers' threads ---

void WatchLoop::Add(const std::shared_ptr<Subscriber>& subscriber) {
  const Lock lock(mu_);
  if (subscribers_.empty()) check_failure_ = stream_failure_ = absl::OkStatus();
  subscribers_.insert(subscriber);
  arrivals_.push_back({.subscriber = subscriber});
  next_check_ = std::min(next_check_, steady_clock::now() + Bounded(subscriber->options.check_interval));
  if (!stream_thread_.joinable()) {
    stream_thread_ = std::thread([this] { RunStream(); });
    read_thread_ = std::thread([this] { RunReads(); });
  }
  WakeStream();
}

void WatchLoop::Remove(const std::shared_ptr<Subscriber>& subscriber) {
  Lock lock(mu_);
  subscriber->is_removed = true;
  subscribers_.erase(subscriber);
  std::erase(to_list_, subscriber);
  if (const auto id = std::exchange(subscriber->watch_id, std::nullopt)) {
    watching_.erase(*id);
    to_remove_.push_back(*id);
    WakeStream();
  }
  if (std::this_thread::get_id() != stream_thread_.get_id())
    change_.wait(lock, [&] { return in_callback_ != subscriber.get(); });
}

Subscriber::State WatchLoop::StateOf(const Subscriber& subscriber) {
  const Lock lock(mu_);
  Subscriber::State state = subscriber.state;
  state.failure = FailureOf(subscriber);
  return state;
}

absl::Status WatchLoop::FailureOf(const Subscriber& subscriber) const {
  absl::Status failure = subscriber.state.failure;
  failure.Update(check_failure_);
  failure.Update(stream_failure_);
  return failure;
}

absl::Status WatchLoop::WaitFor(const Subscriber& subscriber, std::int64_t revision, milliseconds timeout) {
  const SteadyTime deadline = steady_clock::now() + Bounded(timeout);
  Lock lock(mu_);
  const auto has_reached = [&] { return subscriber.state.revision >= revision; };
  const auto has_ended = [&] { return !subscriber.options.on_list && !subscriber.state.failure.ok(); };
  // The revision may have no event in the range, and a member that lags reports an earlier one.
  for (milliseconds pause(1); !has_reached(); pause = std::min(2 * pause, milliseconds(200))) {
    if (has_ended()) return subscriber.state.failure;
    if (std::this_thread::get_id() == stream_thread_.get_id())
      return absl::FailedPreconditionError("a subscription's callback cannot wait for a subscription");
    if (steady_clock::now() >= deadline) {
      const absl::Status failure = FailureOf(subscriber);
      return absl::DeadlineExceededError(fmt::format("the watch has not reached revision {} in time{}{}",
                                                     revision, failure.ok() ? "" : ": ", MessageOf(failure)));
    }
    wants_progress_ = true;
    WakeStream();
    change_.wait_until(lock, std::min(deadline, steady_clock::now() + pause),
                       [&] { return has_reached() || has_ended(); });
  }
  return absl::OkStatus();
}

void WatchLoop::WakeStream() {
  if (set_ != nullptr) set_->Wake();
  work_.notify_all();
}

// --- The stream's thread ---

void WatchLoop::RunStream() {
  Lock lock(mu_);
  while (!stops_) {
    for (const WatchSet::Id id : std::exchange(to_remove_, {})) set_->Remove(id);
    if (!arrivals_.empty()) {
      Arrival arrival = std::move(arrivals_.front());
      arrivals_.pop_front();
      Begin(std::move(arrival), lock);
    } else if (!watching_.empty()) {
      Poll(lock);
    } else if (std::unique_ptr<WatchSet> unused = std::move(set_)) {
      stream_failure_ = absl::OkStatus();
      lock.unlock();
      unused.reset();
      lock.lock();
    } else {
      work_.wait(lock);
    }
  }
}

void WatchLoop::Begin(Arrival arrival, Lock& lock) {
  Subscriber& subscriber = *arrival.subscriber;
  if (arrival.keys) {
    const pb::ResponseHeader header = arrival.keys->header();
    CallBack(subscriber, lock, [&] { subscriber.options.on_list(*arrival.keys); });
    subscriber.OnListed(header, arrival.asked);
    change_.notify_all();
  }
  if (subscriber.is_removed) return DropIfRemoved(std::move(arrival.subscriber), lock);
  WatchOptions watch = subscriber.options.watch;
  if (subscriber.listed.revision() > 0) watch.start_revision = subscriber.listed.revision() + 1;
  if (set_ == nullptr) set_ = std::make_unique<WatchSet>(endpoints_, std::nullopt);
  subscriber.watch_id = set_->Add(std::move(watch), subscriber.listed,
                                  subscriber.state.current_at.value_or(steady_clock::now()));
  watching_[*subscriber.watch_id] = std::move(arrival.subscriber);
}

void WatchLoop::Poll(Lock& lock) {
  WatchSet& set = *set_;
  if (std::exchange(wants_progress_, false)) set.RequestProgress();
  // The reads have moved to another member, so the stream's may hang. Silence alone would not show that,
  // because a server drops a progress request while a watch catches up.
  if (const auto member = std::exchange(checked_member_, std::nullopt); member && *member != set.member_id())
    set.Await(kOpenTimeout);
  lock.unlock();
  std::optional<WatchSet::Update> update = set.Poll(SteadyTime::max(), kOpenTimeout);
  lock.lock();
  // A stream that is being opened for the first time has not failed.
  stream_failure_ = set.failovers() > 0 ? set.status() : absl::OkStatus();
  if (update) OnUpdate(*update, lock);
}

void WatchLoop::OnUpdate(WatchSet::Update& update, Lock& lock) {
  using Kind = WatchSet::Update::Kind;
  const auto found = watching_.find(update.id);
  if (found == watching_.end()) return;
  std::shared_ptr<Subscriber> subscriber = found->second;  // A callback may remove it.
  const SubscriptionOptions& options = subscriber->options;
  std::int64_t revision = update.resume_revision - 1;
  if (update.kind == Kind::kResponse) {
    revision = update.response.header().revision();
    if (options.on_events && (!update.response.events().empty() || options.watch.progress_notify))
      CallBack(*subscriber, lock, [&] { options.on_events(update.response); });
  } else if (update.follows_restart && options.on_list) {
    // A restarted member may have an older copy of the data, which revisions alone do not show.
    watching_.erase(found);
    subscriber->watch_id.reset();
    to_remove_.push_back(update.id);
    to_list_.push_back(subscriber);
    work_.notify_all();
  } else if (update.kind == Kind::kEnded) {
    watching_.erase(found);
    subscriber->watch_id.reset();
    subscriber->state.failure = update.status;
    if (options.on_list) {
      // A watch that is rejected for another cause would be so again at once.
      if (!NeedsNewList(update.status)) next_list_ = steady_clock::now() + kListRetryPause;
      to_list_.push_back(subscriber);
      work_.notify_all();
    } else if (options.on_end) {
      CallBack(*subscriber, lock, [&] { options.on_end(update.status); });
    }
  }
  subscriber->state.revision = std::max(subscriber->state.revision, revision);
  if (subscriber->watch_id) subscriber->Settle(newest_check_);
  change_.notify_all();
  DropIfRemoved(std::move(subscriber), lock);
}

void WatchLoop::CallBack(const Subscriber& subscriber, Lock& lock, absl::FunctionRef<void()> callback) {
  if (subscriber.is_removed) return;
  CAIRN_ASSERT(in_callback_ == nullptr, "callbacks run one at a time");
  in_callback_ = &subscriber;
  lock.unlock();
  callback();
  lock.lock();
  in_callback_ = nullptr;
  change_.notify_all();
}

// --- The reading thread ---

void WatchLoop::RunReads() {
  Lock lock(mu_);
  while (!stops_) {
    const SteadyTime now = steady_clock::now();
    if (now >= next_check_) {
      Check(lock);
    } else if (!to_list_.empty() && now >= next_list_) {
      ListAgain(lock);
    } else {
      const SteadyTime next_list = to_list_.empty() ? now + std::chrono::hours(1) : next_list_;
      work_.wait_until(lock, std::min(next_check_, next_list));
    }
  }
}

void WatchLoop::Check(Lock& lock) {
  next_check_ = SteadyTime::max();
  if (subscribers_.empty()) return;
  milliseconds interval = Bounded(milliseconds::max());
  for (const auto& subscriber : subscribers_)
    interval = std::min(interval, subscriber->options.check_interval);
  if (!watching_.empty()) {
    const pb::RangeRequest request = RevisionRequest(watching_.begin()->second->options.watch.key);
    std::int64_t delivered = 0;
    for (const auto& [id, subscriber] : watching_) {
      // A start in the future is no revision that the store has had.
      if (subscriber->state.revision >= subscriber->options.watch.start_revision)
        delivered = std::max(delivered, subscriber->state.revision);
    }
    const SteadyTime asked = steady_clock::now();
    lock.unlock();
    const absl::StatusOr<pb::RangeResponse> read = kv_.Get(request);
    lock.lock();
    check_failure_ = read.status();
    // A store that has gone back confirms nothing. The stream finds that out when it resumes.
    if (read.ok() && read->header().revision() >= delivered) {
      newest_check_ = {.asked = asked, .revision = read->header().revision()};
      for (const auto& [id, subscriber] : watching_) {
        subscriber->Settle(newest_check_);
        if (!subscriber->behind) continue;
        wants_progress_ = true;
        checked_member_ = read->header().member_id();
      }
      if (wants_progress_) WakeStream();
    }
  }
  next_check_ = std::min(next_check_, steady_clock::now() + interval);
}

void WatchLoop::ListAgain(Lock& lock) {
  std::shared_ptr<Subscriber> subscriber = to_list_.front();
  to_list_.pop_front();
  const WatchOptions& watch = subscriber->options.watch;
  CallOptions call = subscriber->options.call;
  call.timeout = std::min(call.timeout, kMaxPageTimeout);
  const SteadyTime asked = steady_clock::now();
  lock.unlock();
  absl::StatusOr<pb::RangeResponse> keys = kv_.List(watch.key, watch.range_end, call);
  lock.lock();
  if (subscriber->is_removed) return DropIfRemoved(std::move(subscriber), lock);
  if (keys.ok()) {
    check_failure_ = absl::OkStatus();
    arrivals_.push_back({.subscriber = subscriber, .keys = *std::move(keys), .asked = asked});
    return WakeStream();
  }
  subscriber->state.failure = keys.status();
  to_list_.push_back(subscriber);
  next_list_ = steady_clock::now() + kListRetryPause;
}

}  // namespace cairn::kv::client
