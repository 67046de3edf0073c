#include "kv/client/queue_place.h"

#include <fmt/format.h>

#include <utility>

#include "kv/client/queue_keys.h"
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

QueuePlace::QueuePlace(Session& session, std::string_view name)
    : session_(session), queue_(QueuePrefix(name)), key_(fmt::format("{}{:x}", queue_, session.lease())) {}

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
  joined.at_front = !front->kvs().empty() && front->kvs(0).create_revision() == created_;
  return joined;
}

absl::StatusOr<std::int64_t> QueuePlace::WaitForFront(const Wait& wait) {
  CAIRN_ASSERT(taken(), "the queue was not joined");
  pb::TxnRequest txn;
  // Watch only the immediate predecessor, so that each deletion wakes one waiter.
  pb::RangeRequest& before = *txn.add_success()->mutable_request_range();
  before = FirstOf(queue_, pb::RangeRequest::DESCEND);
  before.set_max_create_revision(created_ - 1);
  before.set_keys_only(true);
  pb::RangeRequest& mine = *txn.add_success()->mutable_request_range();
  mine.set_key(key_);
  mine.set_keys_only(true);
  while (true) {
    CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse view, session_.client().kv().Txn(txn, wait.call()));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const others, RangeAt(view, 0));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse* const own, RangeAt(view, 1));
    // Read both at one revision: a waiter without predecessors may have lost its own key too.
    if (own->kvs().empty() || own->kvs(0).create_revision() != created_) {
      return absl::AbortedError(fmt::format("session is expired: its key {} is gone", key_));
    }
    if (others->kvs().empty()) return view.header().revision();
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
  return session_.queue_keys_->Leave(key_, std::exchange(created_, 0), options);
}

pb::Compare QueuePlace::StillThere() const {
  CAIRN_ASSERT(taken(), "the queue was not joined");
  return CreatedAt(key_, created_);
}

}  // namespace cairn::kv::client
