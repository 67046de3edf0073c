#include "kv/client/queue_place.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/client/failure.h"
#include "kv/client/guarded_write.h"
#include "kv/client/queue_keys.h"
#include "kv/client/watch_loop.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

constexpr std::string_view kSeparator = "/";

pb::Compare CreatedAt(const std::string& key, std::int64_t revision) {
  pb::Compare compare;
  compare.set_key(key);
  compare.set_target(pb::Compare::CREATE);
  compare.set_result(pb::Compare::EQUAL);
  compare.set_create_revision(revision);  // 0: there is no such key.
  return compare;
}

pb::RangeRequest FirstOf(const std::string& queue, pb::RangeRequest::SortOrder order) {
  pb::RangeRequest range;
  range.set_key(queue);
  range.set_range_end(PrefixEnd(queue));
  range.set_sort_target(pb::RangeRequest::CREATE);
  range.set_sort_order(order);
  range.set_limit(1);
  return range;
}

absl::Status KeyIsGone(const std::string& key) {
  return absl::AbortedError(fmt::format("session is expired: its key {} is gone", key));
}

// Validates the response's shape, since it comes from the network.
absl::StatusOr<const pb::RangeResponse*> RangeAt(const pb::TxnResponse& response, int index) {
  if (index >= response.responses_size() || !response.responses(index).has_response_range()) {
    return absl::DataLossError("the transaction response lacks the requested range");
  }
  return &response.responses(index).response_range();
}

}  // namespace

std::string QueuePrefix(std::string_view name) { return fmt::format("{}{}", name, kSeparator); }

pb::RangeRequest FrontOfQueue(std::string_view name) {
  return FirstOf(QueuePrefix(name), pb::RangeRequest::ASCEND);
}

// Signals the end of one hold: when the key is deleted, the session is lost, or this object is destroyed.
class QueuePlace::LossMonitor {
 public:
  LossMonitor(Session& session, const std::string& key, std::int64_t created, std::int64_t held_at)
      : on_session_lost_(session.lost(), Signal{lost_}), loop_(session.client().lock_loop()) {
    const Signal signal{lost_};
    const auto on_events = [signal](const pb::WatchResponse& response) {
      if (std::ranges::contains(response.events(), mvccpb::Event::DELETE, &mvccpb::Event::type)) signal();
    };
    const auto on_list = [signal, created](const pb::RangeResponse& found) {
      if (found.kvs().empty() || found.kvs(0).create_revision() != created) signal();
    };
    subscriber_ = std::make_shared<Subscriber>(SubscriptionOptions{
        .watch = {.key = key, .start_revision = held_at + 1}, .on_events = on_events, .on_list = on_list});
    loop_.Add(subscriber_);
  }
  ~LossMonitor() {
    lost_.request_stop();
    loop_.Remove(subscriber_);
  }

  LossMonitor(const LossMonitor&) = delete;
  LossMonitor& operator=(const LossMonitor&) = delete;

  [[nodiscard]] std::stop_token lost() const { return lost_.get_token(); }

 private:
  struct Signal {
    // On a copy, because a stop callback may release the lock, which destroys this.
    void operator()() const { std::stop_source(source).request_stop(); }
    std::stop_source source;
  };

  std::stop_source lost_;
  const std::stop_callback<Signal> on_session_lost_;
  WatchLoop& loop_;
  std::shared_ptr<Subscriber> subscriber_;
};

QueuePlace::QueuePlace(Session& session, std::string_view name)
    : session_(session), queue_(QueuePrefix(name)), key_(fmt::format("{}{:x}", queue_, session.lease())) {}

QueuePlace::~QueuePlace() = default;

absl::StatusOr<std::int64_t> QueuePlace::Acquire(const std::string& value, const WaitOptions& options) {
  absl::StatusOr<std::int64_t> front = ReachFront(value, options);
  // A lagging member's response may be older than the end of the lease.
  if (absl::Status lost = session_.status(); front.ok() && !lost.ok()) front = std::move(lost);
  if (front.ok()) {
    front_at_ = *front;
  } else if (taken()) {
    // An abandoned key would block other waiters. The session repeats a deletion that fails.
    Leave(options.call).IgnoreError();
  } else {
    turn_.reset();
  }
  return front;
}

absl::StatusOr<std::int64_t> QueuePlace::ReachFront(const std::string& value, const WaitOptions& options) {
  // A try does not wait for others, but its calls need their time.
  const bool only_tries = options.timeout && options.timeout->count() <= 0;
  const Wait wait({.cancel = options.cancel,
                   .timeout = only_tries ? std::nullopt : options.timeout,
                   .call = options.call},
                  &session_);
  CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
  std::optional<std::string> holder;
  const auto behind = [&](const mvccpb::KeyValue& kv) {
    if (std::exchange(holder, kv.key()) != kv.key() && options.on_wait) options.on_wait(kv);
  };
  const auto explained = [&](const absl::Status& status) {
    return holder && absl::IsDeadlineExceeded(wait.WhyToStop()) ? HeldByAnother(*holder) : status;
  };

  if (!turn_) turn_.emplace(session_.client().lock_turns(), key_);
  if (!turn_->is_due()) {
    if (only_tries) return HeldByAnother(key_);
    mvccpb::KeyValue sibling;
    sibling.set_key(key_);
    sibling.set_lease(session_.lease());
    behind(sibling);
    while (!turn_->Await(wait.Left(), wait.cancelled(), wait.lost())) {
      if (const absl::Status status = wait.WhyToStop(); !status.ok()) return explained(status);
    }
    holder.reset();
  }

  const std::int64_t created_before = created_;
  CAIRN_ASSIGN_OR_RETURN(const Joined joined, Join(value, wait.call()));
  if (created_ != created_before) EndHold();
  if (joined.before && joined.before->value() != value) {
    CAIRN_ASSIGN_OR_RETURN(const bool is_there, SetValue(value, wait.call()));
    if (!is_there) return KeyIsGone(key_);
  }
  if (joined.at_front) return joined.revision;
  if (only_tries) return HeldByAnother(joined.front.key());
  absl::StatusOr<std::int64_t> front = WaitForFront(wait, behind);
  if (!front.ok()) return explained(front.status());
  return front;
}

absl::StatusOr<bool> QueuePlace::SetValue(const std::string& value, const CallOptions& options) {
  pb::TxnRequest txn;
  *txn.add_compare() = StillThere();
  *txn.add_success() = PutOp(key_, value, session_.lease());
  // Not RepeatableTxn(): a delayed duplicate could overwrite a later value.
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, session_.client().kv().Txn(txn, options));
  return response.succeeded();
}

std::stop_token QueuePlace::lost() {
  if (front_at_ == 0) {
    std::stop_source over;
    over.request_stop();
    return over.get_token();
  }
  if (monitor_ == nullptr) monitor_ = std::make_unique<LossMonitor>(session_, key_, created_, front_at_);
  return monitor_->lost();
}

void QueuePlace::EndHold() {
  front_at_ = 0;
  monitor_.reset();
}

absl::StatusOr<QueuePlace::Joined> QueuePlace::Join(const std::string& value, const CallOptions& options) {
  Joined joined;
  CAIRN_RETURN_IF_ERROR(session_.queue_keys_->Join(key_, options, [&]() -> absl::StatusOr<std::int64_t> {
    CAIRN_ASSIGN_OR_RETURN(joined, CreateOrFind(value, options));
    return created_;
  }));
  return joined;
}

absl::StatusOr<QueuePlace::Joined> QueuePlace::CreateOrFind(const std::string& value,
                                                            const CallOptions& options) {
  pb::TxnRequest txn;
  *txn.add_compare() = CreatedAt(key_, 0);
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key_);
  put.set_value(value);
  put.set_lease(session_.lease());
  txn.add_failure()->mutable_request_range()->set_key(key_);
  // Reading the front here saves a call when the queue is uncontended.
  *txn.add_success()->mutable_request_range() = FirstOf(queue_, pb::RangeRequest::ASCEND);
  *txn.add_failure()->mutable_request_range() = FirstOf(queue_, pb::RangeRequest::ASCEND);

  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, session_.client().kv().RepeatableTxn(txn, options));
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const front, RangeAt(response, 1));
  Joined joined{.revision = response.header().revision(), .at_front = false, .before = {}};
  if (response.succeeded()) {
    created_ = response.header().revision();
  } else {
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const mine, RangeAt(response, 0));
    if (mine->kvs().empty()) return absl::DataLossError("the response lacks a key that exists");
    joined.before = mine->kvs(0);
    created_ = mine->kvs(0).create_revision();
  }
  if (!front->kvs().empty()) joined.front = front->kvs(0);
  joined.at_front = joined.front.create_revision() == created_;
  return joined;
}

absl::StatusOr<std::int64_t> QueuePlace::WaitForFront(
    const Wait& wait, absl::FunctionRef<void(const mvccpb::KeyValue&)> behind) {
  CAIRN_ASSERT(taken(), "the queue was not joined");
  pb::TxnRequest txn;
  // Watch only the immediate predecessor, so that each deletion wakes one waiter.
  pb::RangeRequest& before = *txn.add_success()->mutable_request_range();
  before = FirstOf(queue_, pb::RangeRequest::DESCEND);
  before.set_max_create_revision(created_ - 1);
  pb::RangeRequest& mine = *txn.add_success()->mutable_request_range();
  mine.set_key(key_);
  mine.set_keys_only(true);
  *txn.add_success()->mutable_request_range() = FirstOf(queue_, pb::RangeRequest::ASCEND);
  while (true) {
    CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse view, session_.client().kv().Txn(txn, wait.call()));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const others, RangeAt(view, 0));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const own, RangeAt(view, 1));
    // Read both at one revision: a waiter without predecessors may have lost its own key too.
    if (own->kvs().empty() || own->kvs(0).create_revision() != created_) return KeyIsGone(key_);
    if (others->kvs().empty()) return view.header().revision();
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const front, RangeAt(view, 2));
    // A key without a lease is most likely data below the lock's name, and outlasts the holder.
    behind(others->kvs(0).lease() == 0 || front->kvs().empty() ? others->kvs(0) : front->kvs(0));
    CAIRN_RETURN_IF_ERROR(WaitForDeletion(others->kvs(0).key(), view.header().revision() + 1, wait));
  }
}

absl::Status QueuePlace::WaitForDeletion(const std::string& key, std::int64_t from, const Wait& wait) {
  WatchOptions options;
  options.key = key;
  options.start_revision = from;
  return WatchUntilDone(session_.client(), std::move(options), wait,
                        [](const pb::ResponseHeader&, const mvccpb::Event& event) {
                          return event.type() == mvccpb::Event::DELETE ? WatchNext::kDone : WatchNext::kGoOn;
                        });
}

absl::Status QueuePlace::Leave(const CallOptions& options) {
  EndHold();
  absl::Status status = session_.queue_keys_->Leave(key_, std::exchange(created_, 0), options);
  turn_.reset();  // After an error, the next object completes the deletion before it joins.
  return status;
}

pb::Compare QueuePlace::StillThere() const {
  CAIRN_ASSERT(taken(), "the queue was not joined");
  return CreatedAt(key_, created_);
}

}  // namespace cairn::kv::client
