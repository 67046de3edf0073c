#include "kv/client/guarded_write.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <thread>

#include "kv/client/failure.h"
#include "kv/client/retry.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

pb::RequestOp GetOp(const std::string& key, const std::string& range_end) {
  pb::RequestOp op;
  op.mutable_request_range()->set_key(key);
  op.mutable_request_range()->set_range_end(range_end);
  return op;
}

pb::RequestOp GetPrefixOp(const std::string& prefix) { return GetOp(prefix, PrefixEnd(prefix)); }

pb::RequestOp PutOp(const std::string& key, const std::string& value, std::int64_t lease) {
  pb::RequestOp op;
  op.mutable_request_put()->set_key(key);
  op.mutable_request_put()->set_value(value);
  op.mutable_request_put()->set_lease(lease);
  return op;
}

pb::RequestOp DeleteOp(const std::string& key, const std::string& range_end) {
  pb::RequestOp op;
  op.mutable_request_delete_range()->set_key(key);
  op.mutable_request_delete_range()->set_range_end(range_end);
  return op;
}

pb::Compare ModifiedAt(const std::string& key, std::int64_t revision) {
  pb::Compare compare;
  compare.set_key(key);
  compare.set_target(pb::Compare::MOD);
  compare.set_mod_revision(revision);
  return compare;
}

absl::StatusOr<ReadSet> ReadSet::Read(Client& client, const std::vector<pb::RequestOp>& ranges,
                                      const CallOptions& call) {
  pb::TxnRequest txn;
  txn.mutable_success()->Add(ranges.begin(), ranges.end());
  CAIRN_ASSIGN_OR_RETURN(pb::TxnResponse response, client.kv().Txn(txn, call));
  return ReadSet(std::move(response));
}

ReadSet::ReadSet(pb::TxnResponse response) : revision_(response.header().revision()) {
  for (pb::ResponseOp& op : *response.mutable_responses()) {
    for (mvccpb::KeyValue& kv : *op.mutable_response_range()->mutable_kvs()) keys_[kv.key()].Swap(&kv);
  }
}

const mvccpb::KeyValue& ReadSet::At(const std::string& key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? mvccpb::KeyValue::default_instance() : found->second;
}

absl::StatusOr<std::int64_t> ReadSet::Number(const std::string& key) const {
  constexpr std::int64_t kLargest = std::numeric_limits<std::int64_t>::max() / 2;  // Sums cannot overflow.
  std::int64_t number = 0;
  if (Has(key) && (!absl::SimpleAtoi(At(key).value(), &number) || number < 0 || number > kLargest)) {
    return absl::DataLossError(fmt::format("the value of {} is not a counter", key));
  }
  return number;
}

std::vector<std::string> ReadSet::NamesBelow(const std::string& prefix) const {
  std::vector<std::string> names;
  for (auto it = keys_.lower_bound(prefix); it != keys_.end() && it->first.starts_with(prefix); ++it) {
    names.push_back(it->first.substr(prefix.size()));
  }
  return names;
}

absl::StatusOr<std::optional<pb::TxnResponse>> TryWrite(Client& client, const GuardedWrite& write,
                                                        const CallOptions& call, const pb::TxnRequest& txn) {
  pb::TxnRequest outer;
  outer.mutable_compare()->Add(write.guards.begin(), write.guards.end());
  // A nested transaction shares the server's limit of operations with the guards.
  const bool nests = txn.ByteSizeLong() > 0;
  if (nests) *outer.add_success()->mutable_request_txn() = txn;
  pb::TxnRequest& inner = nests ? *outer.mutable_success(0)->mutable_request_txn() : outer;
  inner.mutable_success()->Add(write.ops.begin(), write.ops.end());
  outer.mutable_failure()->Add(write.ranges.begin(), write.ranges.end());
  // Not RepeatableTxn(): on etcd a repetition would fail the guards and pass for a conflict.
  CAIRN_ASSIGN_OR_RETURN(pb::TxnResponse response, client.kv().Txn(outer, call));
  if (!response.succeeded()) {
    if (write.reread != nullptr) *write.reread = ReadSet(std::move(response));
    return std::nullopt;
  }
  if (!nests) {
    response.clear_responses();
    return response;
  }
  if (response.responses().empty()) {
    return ToStatus({.code = absl::StatusCode::kDataLoss,
                     .message = "the response lacks the nested transaction",
                     .outcome = Outcome::kUnknown});
  }
  pb::TxnResponse& result = *response.mutable_responses(0)->mutable_response_txn();
  *result.mutable_header() = response.header();
  while (result.succeeded() && result.responses_size() > txn.success_size())
    result.mutable_responses()->RemoveLast();
  return std::move(result);
}

ConflictBackoff::ConflictBackoff(std::chrono::milliseconds timeout)
    : deadline_(attempt_began_ + Bounded(timeout)),
      rng_(static_cast<std::uint64_t>(attempt_began_.time_since_epoch().count())) {}

absl::StatusOr<bool> ConflictBackoff::Pause() {
  constexpr int kConflictsWithPause = 6;
  constexpr int kAttemptsPerFirstPause = 16;
  // A longer attempt has met a failover, and says nothing about the next.
  constexpr SteadyTime::duration kLongestAttempt = std::chrono::milliseconds(50);
  const SteadyTime now = std::chrono::steady_clock::now();
  if (now >= deadline_)
    return absl::UnavailableError("conflicted with other writers until the timeout; try again");
  const bool pauses = ++conflicts_ <= kConflictsWithPause;
  if (pauses) {
    const SteadyTime::duration longest =
        std::min(now - attempt_began_, kLongestAttempt) * kAttemptsPerFirstPause / conflicts_;
    const SteadyTime::duration pause(rng_.Below(static_cast<std::uint64_t>(longest.count()) + 1));
    std::this_thread::sleep_until(std::min(now + pause, deadline_));
  }
  Restart();
  return pauses;
}

absl::Status RetryConflicts(const CallOptions& call, absl::FunctionRef<absl::StatusOr<bool>()> attempt) {
  ConflictBackoff backoff(call.timeout);
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool done, attempt());
    if (done) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(backoff.Pause().status());
  }
}

}  // namespace cairn::kv::client
