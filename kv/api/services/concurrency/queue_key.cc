#include "kv/api/services/concurrency/queue_key.h"

#include <absl/status/status.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/api/services/internal_request.h"
#include "kv/api/services/results.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using etcdserverpb::WatchCreateRequest;

constexpr char kSeparator = '/';
constexpr std::uint64_t kMaxScannedWaiters = 128;

std::string QueueBegin(std::string_view name) { return std::string(name) + kSeparator; }
std::string QueueEnd(std::string_view name) { return std::string(name) + static_cast<char>(kSeparator + 1); }

// etcd prints the number with its sign.
std::string LeaseInHex(LeaseId lease) { return fmt::format("{:x}", lease.value()); }

void AddCreatedAt(TxnRequest& txn, const std::string& key, Revision created) {
  Compare& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_target(Compare::CREATE);
  compare.set_result(Compare::EQUAL);
  compare.set_create_revision(created.value());
}

// Selects the queue's first key by create revision.
void TakeFirst(RangeRequest& range, std::string_view name, RangeRequest::SortOrder order) {
  range.set_key(QueueBegin(name));
  range.set_range_end(QueueEnd(name));
  range.set_sort_target(RangeRequest::CREATE);
  range.set_sort_order(order);
  range.set_limit(1);
}

TxnRequest PredecessorScan(const QueueKey& key, Revision created) {
  TxnRequest txn;
  RangeRequest& before = *txn.add_success()->mutable_request_range();
  TakeFirst(before, key.name(), RangeRequest::DESCEND);
  before.set_max_create_revision(created.value() - 1);
  before.set_keys_only(true);
  RangeRequest& mine = *txn.add_success()->mutable_request_range();
  mine.set_key(key.key());
  mine.set_keys_only(true);
  return txn;
}

// This process built the response, but its shape is still checked before use.
absl::Status Unexpected() { return absl::DataLossError("an internal response does not match its request"); }

absl::StatusOr<const etcdserverpb::RangeResponse*> RangeAt(const TxnResponse& response, int index) {
  if (index >= response.responses_size() || !response.responses(index).has_response_range()) {
    return Unexpected();
  }
  return &response.responses(index).response_range();
}

WatchCreateRequest WatchFrom(Revision from) {
  WatchCreateRequest watch;
  watch.set_start_revision(from.value());
  watch.set_fragment(true);  // Bounds the size of each response.
  return watch;
}

}  // namespace

QueueKey::QueueKey(std::string_view name, LeaseId lease)
    : key_(QueueBegin(name) + LeaseInHex(lease)), name_bytes_(name.size()), lease_(lease) {}

TxnRequest JoinQueue(const QueueKey& key, const std::string& value) {
  TxnRequest txn;
  AddCreatedAt(txn, key.key(), Revision{0});  // A missing key has create revision 0.
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key.key());
  put.set_value(value);
  put.set_lease(key.lease().value());
  txn.add_failure()->mutable_request_range()->set_key(key.key());
  return txn;
}

absl::StatusOr<Joined> ReadJoined(const TxnResponse& response, Revision revision) {
  if (response.succeeded()) return Joined{.created = revision, .found = {}};
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse* const range, RangeAt(response, 0));
  if (range->kvs().empty()) return Unexpected();
  return Joined{.created = Revision{range->kvs(0).create_revision()}, .found = range->kvs(0)};
}

TxnRequest PutIfCreatedAt(const std::string& key, Revision created, const std::string& value, LeaseId lease) {
  TxnRequest txn;
  AddCreatedAt(txn, key, created);
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(value);
  put.set_lease(lease.value());
  return txn;
}

TxnRequest DeleteIfCreatedAt(const std::string& key, Revision created) {
  TxnRequest txn;
  AddCreatedAt(txn, key, created);
  txn.add_success()->mutable_request_delete_range()->set_key(key);
  return txn;
}

TxnRequest TouchIfCreatedAt(const std::string& key, Revision created) {
  TxnRequest txn = PutIfCreatedAt(key, created, "", LeaseId{0});
  etcdserverpb::PutRequest& put = *txn.mutable_success(0)->mutable_request_put();
  put.set_ignore_value(true);
  put.set_ignore_lease(true);
  return txn;
}

TxnRequest DeleteIfUnwrittenSince(const QueueKey& key, std::optional<Revision> created) {
  TxnRequest txn;
  Compare& compare = *txn.add_compare();
  compare.set_key(key.key());
  compare.set_target(Compare::MOD);
  compare.set_result(Compare::EQUAL);
  compare.set_mod_revision(created.value_or(Revision{0}).value());  // Only a missing key has 0.
  txn.add_success()->mutable_request_delete_range()->set_key(key.key());
  RangeRequest& mine = *txn.add_failure()->mutable_request_range();
  mine.set_key(key.key());
  mine.set_keys_only(true);
  RangeRequest& front = *txn.add_failure()->mutable_request_range();
  TakeFirst(front, key.name(), RangeRequest::ASCEND);
  front.set_keys_only(true);
  return txn;
}

std::optional<TxnRequest> DeleteIfStillBehind(const TxnResponse& response, std::optional<Revision> created) {
  const absl::StatusOr<const etcdserverpb::RangeResponse*> mine = RangeAt(response, 0);
  const absl::StatusOr<const etcdserverpb::RangeResponse*> first = RangeAt(response, 1);
  if (!mine.ok() || !first.ok() || (*mine)->kvs().empty() || (*first)->kvs().empty()) return std::nullopt;
  const mvccpb::KeyValue& key = (*mine)->kvs(0);
  const mvccpb::KeyValue& front = (*first)->kvs(0);
  if (created && *created != Revision{key.create_revision()}) return std::nullopt;
  if (front.create_revision() == key.create_revision()) return std::nullopt;
  TxnRequest txn = DeleteIfCreatedAt(key.key(), Revision{key.create_revision()});
  AddCreatedAt(txn, front.key(), Revision{front.create_revision()});
  return txn;
}

absl::StatusOr<EncodedResponse> ReadPredecessor(Reader& reader, const ReadLimits& limits, QueueIndex& index,
                                                const QueueKey& key, Revision created) {
  if (limits.max_keys != KeyBudget::kUnlimited) {
    if (index.in_use()) return errors::WouldBlock();
    ReadLimits short_queue = limits;
    short_queue.max_keys = std::min(limits.max_keys, kMaxScannedWaiters);
    return reader.ReadOnlyTxn(PredecessorScan(key, created), short_queue);
  }
  if (!index.in_use()) {
    // A short queue may have exceeded the limit only by its past holders, which this read learns to skip.
    CAIRN_ASSIGN_OR_RETURN(EncodedResponse scan, reader.ReadOnlyTxn(PredecessorScan(key, created), limits));
    CAIRN_ASSIGN_OR_RETURN(const TxnResponse response, DecodeBody<TxnResponse>(scan.body));
    CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse* const queue, RangeAt(response, 0));
    if (std::cmp_less(queue->count(), kMaxScannedWaiters / 2)) return scan;
  }
  CAIRN_ASSIGN_OR_RETURN(const std::optional<QueueIndex::Position> position,
                         index.Find(reader, key.key(), created));
  if (!position) return reader.ReadOnlyTxn(PredecessorScan(key, created), limits);
  TxnResponse response;
  etcdserverpb::RangeResponse& before = *response.add_responses()->mutable_response_range();
  if (position->before) before.add_kvs()->set_key(*position->before);
  etcdserverpb::RangeResponse& mine = *response.add_responses()->mutable_response_range();
  if (position->exists) mine.add_kvs()->set_create_revision(created.value());
  return EncodedResponse{.revision = position->revision, .body = ResultOf(response, position->revision).body};
}

KeyRange KeysOfQueue(std::string_view name) { return {.begin = QueueBegin(name), .end = QueueEnd(name)}; }

absl::StatusOr<QueueView> ReadQueueView(const TxnResponse& response, Revision created) {
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse* const before, RangeAt(response, 0));
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse* const mine, RangeAt(response, 1));
  QueueView view;
  // A key recreated later belongs to another call, even with the same lease.
  view.own_key_exists = !mine->kvs().empty() && Revision{mine->kvs(0).create_revision()} == created;
  if (!before->kvs().empty()) view.before = before->kvs(0).key();
  return view;
}

RangeRequest FrontOf(std::string_view name, Revision at) {
  RangeRequest range;
  TakeFirst(range, name, RangeRequest::ASCEND);
  range.set_revision(at.value());
  return range;
}

WatchCreateRequest DeletionOf(const std::string& key, Revision from) {
  WatchCreateRequest watch = ChangesOf(key, from);
  watch.add_filters(WatchCreateRequest::NOPUT);
  return watch;
}

WatchCreateRequest ChangesOf(const std::string& key, Revision from) {
  WatchCreateRequest watch = WatchFrom(from);
  watch.set_key(key);
  return watch;
}

WatchCreateRequest PutsInto(std::string_view name, Revision from) {
  WatchCreateRequest watch = WatchFrom(from);
  watch.set_key(QueueBegin(name));
  watch.set_range_end(QueueEnd(name));
  watch.add_filters(WatchCreateRequest::NODELETE);
  return watch;
}

}  // namespace cairn::kv::api
