#include "cmd/cairnctl/commands/transfer/import_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cmd/cairnctl/commands/kv/requests.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Within the servers' default limits. Send() splits a batch for a server with lower ones.
constexpr std::size_t kImportBatchKeys = 128;
constexpr std::size_t kImportBatchBytes = 512 << 10;
// A transaction is at most this much larger than its only put.
constexpr std::size_t kTxnWrapperBytes = 16;

pb::PutRequest PutOfRecord(const KeyRecord& record) {
  pb::PutRequest put;
  put.set_key(record.key);
  put.set_value(record.value);
  put.set_lease(record.lease);
  return put;
}

}  // namespace

absl::Status ImportWriter::CheckSize(const KeyRecord& record) {
  // A transaction without comparisons never takes its failure branch.
  pb::TxnRequest probe;
  pb::PutRequest& put = *probe.add_failure()->mutable_request_put();
  put.set_key(record.key);
  put.set_value(record.value.substr(std::min(kTxnWrapperBytes, record.value.size())));
  absl::Status status = context_.client().kv().RepeatableTxn(probe, context_.call_options()).status();
  // A dry run needs neither permission nor space to write, and the writes name the line that lacks them.
  if (absl::IsPermissionDenied(status) || status.message() == kv::errors::NoSpace().message())
    return absl::OkStatus();
  if (!ExceedsMemberLimits(status)) return status;
  return BadInput(
      fmt::format("line {}: {} bytes exceed the server's --max-request-bytes. Nothing was written",
                  record.line, record.key.size() + record.value.size()));
}

// A leased key must not become permanent, or a lock would never be released. If its lease exists here, the
// key stays on it, because its owner may still renew it. Otherwise a new lease lasts as long as the old one
// had left, and the keys that shared the old one share it.
absl::StatusOr<std::optional<std::int64_t>> ImportWriter::LeaseFor(const KeyRecord& record) {
  if (record.lease == 0 && !record.ttl) return std::optional(record.lease);
  if (record.lease != 0) {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, leases_.Exists(record.lease));
    if (exists) return std::optional(record.lease);
  }
  if (record.ttl.value_or(0) == 0) return std::nullopt;
  ++totals_.with_new_lease;
  if (dry_run_ != nullptr) return std::optional(record.lease);
  if (const auto known = granted_.find(record.lease); known != granted_.end())
    return std::optional(known->second);
  CAIRN_ASSIGN_OR_RETURN(const auto lease, context_.client().lease().Grant(std::chrono::seconds(*record.ttl),
                                                                           0, context_.call_options()));
  if (record.lease != 0) granted_[record.lease] = lease.id();
  return std::optional(lease.id());
}

absl::Status ImportWriter::Add(KeyRecord record) {
  const std::size_t bytes = record.key.size() + record.value.size();
  // A transaction may put a key only once.
  const bool repeated = std::ranges::find(batch_, record.key, &KeyRecord::key) != batch_.end();
  if (repeated || batch_.size() == kImportBatchKeys || batch_bytes_ + bytes > kImportBatchBytes)
    CAIRN_RETURN_IF_ERROR(Flush());
  if (batch_.empty()) pending_line_ = record.line;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::int64_t> lease, LeaseFor(record));
  if (!lease) {
    ++totals_.expired;
    return absl::OkStatus();
  }
  record.lease = *lease;
  batch_bytes_ += bytes;
  batch_.push_back(std::move(record));
  return absl::OkStatus();
}

absl::Status ImportWriter::Flush() {
  batch_bytes_ = 0;
  return batch_.empty() ? absl::OkStatus() : Send(std::exchange(batch_, {}));
}

absl::Status ImportWriter::Send(Batch batch) {
  pending_line_ = batch.front().line;
  absl::Status status = dry_run_ != nullptr ? Compare(batch) : Write(batch);
  if (status.ok()) totals_.written += std::ssize(batch);
  const bool lease_ended = status.message() == kv::errors::LeaseNotFound().message();
  // These rejections change nothing, and halving finds the record that caused them.
  if (batch.size() > 1 && (lease_ended || ExceedsMemberLimits(status) || absl::IsPermissionDenied(status))) {
    CAIRN_RETURN_IF_ERROR(Send(batch.first(batch.size() / 2)));
    return Send(batch.subspan(batch.size() / 2));
  }
  if (!lease_ended) return status;
  ++totals_.expired;
  return absl::OkStatus();
}

absl::Status ImportWriter::Write(Batch batch) {
  kv::client::Kv& store = context_.client().kv();
  if (batch.size() == 1) {
    // The largest value that a put can store does not fit in a transaction.
    CAIRN_ASSIGN_OR_RETURN(const auto response,
                           store.Put(PutOfRecord(batch.front()), context_.call_options()));
    totals_.last_revision = response.header().revision();
  } else {
    pb::TxnRequest request;
    for (const KeyRecord& record : batch) *request.add_success()->mutable_request_put() = PutOfRecord(record);
    CAIRN_ASSIGN_OR_RETURN(const auto response, store.Txn(request, context_.call_options()));
    totals_.last_revision = response.header().revision();
  }
  if (totals_.first_revision == 0) totals_.first_revision = totals_.last_revision;
  return absl::OkStatus();
}

absl::Status ImportWriter::Compare(Batch batch) {
  pb::TxnRequest reads;
  for (const KeyRecord& record : batch) reads.add_success()->mutable_request_range()->set_key(record.key);
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse found,
                         context_.client().kv().Txn(reads, context_.call_options()));
  if (found.responses_size() != reads.success_size())
    return absl::InternalError("the server's response lacks a result");
  auto response = found.responses().begin();
  for (const KeyRecord& record : batch) {
    const auto& stored = (response++)->response_range().kvs();
    if (!stored.empty() && stored[0].value() == record.value && stored[0].lease() == record.lease) continue;
    ++(stored.empty() ? totals_.created : totals_.changed);
    KeyDifference difference;
    difference.before.set_key(record.key);
    if (!stored.empty()) difference.before = stored[0];
    difference.after.set_value(record.value);
    difference.after.set_lease(record.lease);
    difference.after.set_version(difference.before.version() + 1);
    CAIRN_RETURN_IF_ERROR(dry_run_->Difference(difference));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
