#include "cmd/cairnctl/commands/transfer/import_writer.h"

#include <absl/hash/hash.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"

namespace cairn::ctl {
namespace {

// Within the servers' default limits. Send() splits a batch for a server with lower ones.
constexpr std::size_t kImportBatchKeys = 128;
constexpr std::size_t kImportBatchBytes = 512 << 10;
constexpr std::size_t kImportBatchesInFlight = 32;
// A transaction is at most this much larger than its only put.
constexpr std::size_t kTxnWrapperBytes = 16;
constexpr int kImportAttemptsMax = 16;
// The IDs of the leases that an import grants begin with these bits. Nobody renews such a lease, so a later
// import may take its keys, as when it refreshes a copy.
constexpr std::int64_t kImportLeaseMark = 0x1a9027;
constexpr int kImportLeaseRandomBits = 40;

pb::PutRequest PutOfRecord(const KeyRecord& record) {
  pb::PutRequest put;
  put.set_key(record.key);
  put.set_value(record.value);
  put.set_lease(record.lease);
  return put;
}

std::size_t HashOfKey(const KeyRecord& record) { return absl::Hash<std::string>()(record.key); }

}  // namespace

ImportWriter::ImportWriter(CommandContext& context, Options options)
    : context_(context), options_(options), leases_(context), max_batch_keys_(kImportBatchKeys) {
  if (options_.dry_run != nullptr) quotas_.emplace(context);
}

absl::Status ImportWriter::CheckSize(const KeyRecord& record) {
  // A transaction without comparisons never takes its failure branch.
  pb::TxnRequest probe;
  pb::PutRequest& put = *probe.add_failure()->mutable_request_put();
  put.set_key(record.key);
  put.set_value(record.value.substr(std::min(kTxnWrapperBytes, record.value.size())));
  absl::Status status = context_.client().kv().RepeatableTxn(probe, context_.call_options()).status();
  const bool lacks_space = IsError(status, kv::client::ServerError::kNoSpace);
  if (lacks_space && options_.dry_run != nullptr) foreseen_ = Annotate(status, "the import would stop");
  if (lacks_space || absl::IsPermissionDenied(status))
    return absl::OkStatus();  // The writes name the first such record.
  if (!ExceedsMemberLimits(status)) return status;
  return BadInput(fmt::format("{}: {} bytes exceed the server's --max-request-bytes. Nothing was written",
                              record.position.Text(), record.key.size() + record.value.size()));
}

// A leased key must not become permanent, or a lock would never be released. If its lease exists here, the
// key stays on it, because its owner may still renew it. Otherwise a new lease lasts as long as the old one
// had left, and the keys that shared the old one share it.
absl::StatusOr<bool> ImportWriter::ChooseLease(Row& row) {
  KeyRecord& record = row.record;
  if (record.lease == 0 && !record.ttl) return true;
  if (record.lease != 0) {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, leases_.Exists(record.lease));
    if (exists) row.stored_lease = record.lease;
    if (exists) return true;
  }
  if (record.ttl.value_or(0) == 0) return false;
  row.has_new_lease = true;
  if (options_.dry_run != nullptr) return true;
  if (const auto known = granted_for_.find(record.lease); known != granted_for_.end()) {
    record.lease = known->second;
    return true;
  }
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease, Grant(std::chrono::seconds(*record.ttl)));
  if (record.lease != 0) granted_for_[record.lease] = lease;
  record.lease = lease;
  return true;
}

absl::StatusOr<std::int64_t> ImportWriter::Grant(std::chrono::seconds ttl) {
  for (int attempt = 1;; ++attempt) {
    const std::int64_t id = (kImportLeaseMark << kImportLeaseRandomBits) |
                            static_cast<std::int64_t>(RandomNonZero() >> (64 - kImportLeaseRandomBits));
    absl::Status status = context_.client().lease().Grant(ttl, id, context_.call_options()).status();
    if (status.ok()) return id;
    if (!IsError(status, kv::client::ServerError::kLeaseExists) || attempt == kImportAttemptsMax)
      return status;
  }
}

absl::Status ImportWriter::Add(KeyRecord record) {
  current_ = record.position;
  const std::size_t bytes = 2 * record.key.size() + record.value.size();
  if (unwritten_keys_.contains(HashOfKey(record))) {
    CAIRN_RETURN_IF_ERROR(Flush());
  } else if (batch_.size() >= max_batch_keys_ || batch_bytes_ + bytes > kImportBatchBytes) {
    CAIRN_RETURN_IF_ERROR(Dispatch());
  }
  Row row{.record = std::move(record)};
  CAIRN_ASSIGN_OR_RETURN(const bool is_live, ChooseLease(row));
  if (!is_live) {
    ++totals_.expired;
    return absl::OkStatus();
  }
  std::string& common = totals_.common_prefix;
  if (!has_sent_ && batch_.empty()) common = row.record.key;
  common.erase(std::ranges::mismatch(common, row.record.key).in1, common.end());
  unwritten_keys_.insert(HashOfKey(row.record));
  batch_bytes_ += bytes;
  batch_.push_back(std::move(row));
  return absl::OkStatus();
}

// The first batch goes alone, so that the others follow the server's limits and the user's permissions.
absl::Status ImportWriter::Dispatch() {
  if (has_sent_ && options_.dry_run == nullptr && !std::exchange(tried_pipeline_, true)) {
    kv::client::PipelineOptions options{.window = kImportBatchesInFlight, .call = context_.call_options()};
    options.patience = std::max(options.patience, context_.options().command_timeout);
    const auto on_answer = [this](std::uint64_t /*number*/, const v1::PipelineAnswer& answer) {
      OnAnswer(answer);
    };
    pipeline_ = kv::client::Pipeline::Open(context_.client(), on_answer, options).value_or(nullptr);
  }
  if (pipeline_ == nullptr || batch_.size() <= 1) return Flush();
  pb::RequestOp command;
  *command.mutable_request_txn() = TxnOf(batch_);
  batch_bytes_ = 0;
  in_flight_.push_back(std::exchange(batch_, {}));
  CAIRN_RETURN_IF_ERROR(pipeline_->Send(std::move(command)));
  return rejected_.empty() ? absl::OkStatus() : Drain();
}

void ImportWriter::OnAnswer(const v1::PipelineAnswer& answer) {
  CAIRN_ASSERT(!in_flight_.empty(), "an answer without a transaction");
  if (answer.code() == 0 && answer.response().response_txn().succeeded()) {
    CountWritten(in_flight_.front(), answer.revision());
    for (const Row& row : in_flight_.front()) unwritten_keys_.erase(HashOfKey(row.record));
  } else {
    rejected_.push_back(std::move(in_flight_.front()));
  }
  in_flight_.pop_front();
}

absl::Status ImportWriter::Drain() {
  if (!in_flight_.empty()) CAIRN_RETURN_IF_ERROR(pipeline_->Flush());
  for (; !rejected_.empty() && !failed_; rejected_.pop_front()) {
    CAIRN_RETURN_IF_ERROR(Send(rejected_.front()));
    for (const Row& row : rejected_.front()) unwritten_keys_.erase(HashOfKey(row.record));
  }
  return absl::OkStatus();
}

absl::Status ImportWriter::Flush() {
  CAIRN_RETURN_IF_ERROR(Drain());
  if (batch_.empty()) return absl::OkStatus();
  has_sent_ = true;
  CAIRN_RETURN_IF_ERROR(Send(batch_));
  batch_.clear();
  batch_bytes_ = 0;
  unwritten_keys_.clear();
  return absl::OkStatus();
}

RecordPosition ImportWriter::pending() const {
  if (failed_) return *failed_;
  if (!rejected_.empty()) return rejected_.front().front().record.position;
  if (!in_flight_.empty()) return in_flight_.front().front().record.position;
  return batch_.empty() ? current_ : batch_.front().record.position;
}

absl::Status ImportWriter::Send(Batch batch) {
  absl::Status status = options_.dry_run != nullptr ? Preview(batch) : Write(batch);
  // A guard reads its key. A user who may only write some keys gets none for them.
  if (absl::IsPermissionDenied(status) && options_.dry_run == nullptr && !readable_) {
    if (auto parts = ReadableParts(context_, kv::KeyRange::FromPrefix("")); parts.ok()) {
      readable_ = *std::move(parts);
      status = Write(batch);
    }
  }
  const bool lease_ended = IsError(status, kv::client::ServerError::kLeaseNotFound);
  // These rejections change nothing, and halving finds the record that caused them.
  if (batch.size() > 1 && (lease_ended || ExceedsMemberLimits(status) || absl::IsPermissionDenied(status))) {
    if (IsError(status, kv::client::ServerError::kTooManyOperations))
      max_batch_keys_ = std::min(max_batch_keys_, batch.size() / 2);
    CAIRN_RETURN_IF_ERROR(Send(batch.first(batch.size() / 2)));
    return Send(batch.subspan(batch.size() / 2));
  }
  if (lease_ended) {
    ++totals_.expired;
    return absl::OkStatus();
  }
  if (!status.ok()) failed_ = batch.front().record.position;
  return status;
}

bool ImportWriter::IsGuarded(const Row& row) const {
  const auto has_key = [&row](const kv::KeyRange& range) { return range.Contains(row.record.key); };
  return !options_.include_leased && (!readable_ || std::ranges::any_of(*readable_, has_key));
}

// A put takes a key from its lease, whose owner would go on renewing a lease without the key. Each put is
// therefore guarded by the lease that the key was last seen with. An absent key compares as having none.
pb::TxnRequest ImportWriter::TxnOf(Batch batch) const {
  pb::TxnRequest request;
  for (const Row& row : batch) {
    if (row.is_held) continue;
    *request.add_success()->mutable_request_put() = PutOfRecord(row.record);
    if (!IsGuarded(row)) continue;
    pb::Compare& guard = *request.add_compare();
    guard.set_key(row.record.key);
    guard.set_target(pb::Compare::LEASE);
    guard.set_lease(row.stored_lease);
  }
  return request;
}

absl::Status ImportWriter::Write(Batch batch) {
  kv::client::Kv& store = context_.client().kv();
  for (int attempt = 0; attempt < kImportAttemptsMax; ++attempt) {
    const pb::TxnRequest request = TxnOf(batch);
    if (request.success().empty()) return absl::OkStatus();
    const absl::StatusOr<pb::TxnResponse> response = store.Txn(request, context_.call_options());
    if (response.ok() && response->succeeded()) {
      CountWritten(batch, response->header().revision());
      return absl::OkStatus();
    }
    if (!response.ok() && (batch.size() > 1 || !ExceedsMemberLimits(response.status())))
      return response.status();
    // etcd 3.7 leaves the leases out of a read without values, and the next attempt then fails too.
    CAIRN_RETURN_IF_ERROR(ReadStored(batch, attempt == 0 ? Values::kOmit : Values::kRead).status());
    if (response.ok() || batch.front().is_held) continue;
    // The largest value that a put can store does not fit in a transaction.
    CAIRN_ASSIGN_OR_RETURN(const auto put,
                           store.Put(PutOfRecord(batch.front().record), context_.call_options()));
    CountWritten(batch, put.header().revision());
    return absl::OkStatus();
  }
  return absl::AbortedError("other clients keep changing the leases of these keys");
}

absl::StatusOr<std::vector<mvccpb::KeyValue>> ImportWriter::ReadStored(Batch batch, Values values) {
  ChangeReport* const report = options_.dry_run;
  const auto is_read = [&](const Row& row) { return report != nullptr || IsGuarded(row); };
  pb::TxnRequest reads;
  for (const Row& row : batch) {
    if (!is_read(row)) continue;
    pb::RangeRequest& read = *reads.add_success()->mutable_request_range();
    read.set_key(row.record.key);
    read.set_keys_only(values == Values::kOmit);
  }
  CAIRN_ASSIGN_OR_RETURN(pb::TxnResponse found, context_.client().kv().Txn(reads, context_.call_options()));
  if (found.responses_size() != reads.success_size())
    return absl::InternalError("the server's response lacks a result");
  std::vector<mvccpb::KeyValue> versions;
  auto response = found.mutable_responses()->begin();
  for (Row& row : batch) {
    mvccpb::KeyValue& stored = versions.emplace_back();
    if (!is_read(row)) continue;
    auto& kvs = *(response++)->mutable_response_range()->mutable_kvs();
    if (!kvs.empty()) stored = std::move(kvs[0]);
    stored.set_key(row.record.key);
    row.stored_lease = stored.lease();
    const std::int64_t lease = stored.lease();
    const bool is_foreign = lease != 0 && lease != row.record.lease && lease != row.record.dropped_lease &&
                            lease >> kImportLeaseRandomBits != kImportLeaseMark &&
                            !leased_keys_.contains(HashOfKey(row.record));
    if (!is_foreign || options_.include_leased || std::exchange(row.is_held, true)) continue;
    ++totals_.held;
    const std::string cause = fmt::format("it is on the live lease {:016x}", stored.lease());
    if (report != nullptr) {
      CAIRN_RETURN_IF_ERROR(report->Skipped(stored.key(), "leased", cause));
    } else {
      context_.Err(fmt::format("Warning: {} is left out, because {}\n", Quoted(stored.key()), cause));
    }
  }
  return versions;
}

void ImportWriter::CountWritten(Batch batch, std::int64_t revision) {
  for (const Row& row : batch) {
    if (row.is_held) continue;
    ++totals_.written;
    if (row.has_new_lease) ++totals_.with_new_lease;
    if (!row.has_new_lease && row.record.lease != 0) leased_keys_.insert(HashOfKey(row.record));
  }
  if (totals_.first_revision == 0) totals_.first_revision = revision;
  totals_.last_revision = revision;
}

absl::Status ImportWriter::Preview(Batch batch) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<mvccpb::KeyValue> versions, ReadStored(batch, Values::kRead));
  auto stored = versions.begin();
  for (const Row& row : batch) {
    KeyDifference write{.before = std::move(*stored++)};
    if (row.is_held) continue;
    write.after.set_value(row.record.value);
    write.after.set_lease(row.record.lease);
    write.after.set_version(write.before.version() + 1);
    if (quotas_) quotas_->Add(write);
    foreseen_bytes_ += kv::VersionBytes(row.record.key, row.record.value);
    if (HaveSameContent(write.before, write.after)) continue;
    ++(IsLive(write.before) ? totals_.changed : totals_.created);
    CAIRN_RETURN_IF_ERROR(options_.dry_run->Difference(write));
  }
  CountWritten(batch, 0);
  Probe(batch);
  return absl::OkStatus();
}

// A server checks permissions for both branches of a transaction, and one without comparisons never takes its
// failure branch. That branch has deletions, because puts would count for the quota, and could raise its
// alarm.
void ImportWriter::Probe(Batch batch) {
  if (!foreseen_.ok()) return;
  pb::TxnRequest probe;
  for (const Row& row : batch) {
    if (!row.is_held) probe.add_failure()->mutable_request_delete_range()->set_key(row.record.key);
  }
  const absl::Status status = context_.client().kv().RepeatableTxn(probe, context_.call_options()).status();
  if (!absl::IsPermissionDenied(status)) return;
  if (batch.size() > 1) {
    Probe(batch.first(batch.size() / 2));
    return Probe(batch.subspan(batch.size() / 2));
  }
  foreseen_ =
      Annotate(status, fmt::format("the import would stop at {}", batch.front().record.position.Text()));
}

absl::Status ImportWriter::Foreseen() const {
  if (!foreseen_.ok() || !quotas_) return foreseen_;
  for (const auto& [prefix, after] : quotas_->Exceeded()) {
    if (after.rejects)
      return absl::ResourceExhaustedError("the import would stop: it " + ExcessText(prefix, after.usage));
  }
  // A store compresses its values, so this is only a warning. etcd reports its quota from 3.6 on.
  const pb::StatusResponse store =
      context_.client().maintenance().Status(0, context_.call_options()).value_or(pb::StatusResponse());
  if (store.dbsizequota() > 0 && store.dbsizeinuse() + foreseen_bytes_ > store.dbsizequota()) {
    context_.Err(fmt::format(
        "Warning: the import would stop at --quota-backend-bytes, unless its {} compress to {}.\n",
        HumanBytes(static_cast<std::uint64_t>(foreseen_bytes_)),
        HumanBytes(static_cast<std::uint64_t>(
            std::max<std::int64_t>(store.dbsizequota() - store.dbsizeinuse(), 0)))));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
