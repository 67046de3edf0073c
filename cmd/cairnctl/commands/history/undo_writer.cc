#include "cmd/cairnctl/commands/history/undo_writer.h"

#include <google/protobuf/unknown_field_set.h>

#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/history/known_leases.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "kv/model/prefix_quota.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::int64_t kUndoCommandHeaderBytes = 2;  // The server's limit includes them.

pb::TxnRequest GuardedWrite(const KeyDifference& write) {
  pb::TxnRequest request;
  pb::Compare& unchanged = *request.add_compare();
  unchanged.set_key(write.before.key());
  unchanged.set_target(pb::Compare::MOD);
  unchanged.set_mod_revision(write.before.mod_revision());
  if (!IsLive(write.after)) {
    request.add_success()->mutable_request_delete_range()->set_key(write.before.key());
    return request;
  }
  pb::PutRequest& put = *request.add_success()->mutable_request_put();
  put.set_key(write.after.key());
  put.set_value(write.after.value());
  put.set_lease(write.after.lease());
  return request;
}

}  // namespace

absl::StatusOr<UndoWriter::Batch> UndoWriter::NextBatch() {
  while (next_ < plan_.steps.size() && plan_.steps[next_].state != UndoPlan::State::kPending) ++next_;
  Batch batch;
  std::int64_t bytes = kUndoCommandHeaderBytes;
  for (std::size_t i = next_; i < plan_.steps.size(); ++i) {
    UndoPlan::Step& step = plan_.steps[i];
    if (step.state != UndoPlan::State::kPending) continue;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan_.WriteOf(step));
    const pb::TxnRequest part = GuardedWrite(write);
    bytes += static_cast<std::int64_t>(part.ByteSizeLong());
    if (!batch.steps.empty() && (bytes > limits_.bytes || std::ssize(batch.steps) >= limits_.operations)) {
      batch.last = false;
      break;
    }
    batch.request.MergeFrom(part);
    batch.steps.push_back(&step);
  }
  return batch;
}

absl::StatusOr<bool> UndoWriter::FitsOneTransaction() {
  CAIRN_ASSIGN_OR_RETURN(const Batch batch, NextBatch());
  return batch.last;
}

absl::Status UndoWriter::Write() {
  CAIRN_ASSIGN_OR_RETURN(Batch batch, NextBatch());
  if (batch.last && !batch.steps.empty()) {
    CAIRN_RETURN_IF_ERROR(Send(batch));
    if (!written_.revisions.empty()) return absl::OkStatus();
    return absl::AbortedError("nothing was written, because the plan can no longer be applied as a whole");
  }
  const kv::Progress progress = ProgressLines(context_);
  while (!batch.steps.empty()) {
    CAIRN_RETURN_IF_ERROR(progress("Writing", next_, plan_.steps.size()));
    CAIRN_RETURN_IF_ERROR(Send(batch));
    CAIRN_ASSIGN_OR_RETURN(batch, NextBatch());
  }
  return absl::OkStatus();
}

absl::Status UndoWriter::Send(const Batch& batch) {
  pb::TxnRequest request = batch.request;
  pb::TxnRequest::GetReflection()->MutableUnknownFields(&request)->AddVarint(kv::kIgnoreQuotasField, 1);
  const absl::StatusOr<pb::TxnResponse> response =
      context_.client().kv().Txn(request, context_.call_options());
  if (!response.ok()) return OnRejected(batch, response.status());
  if (!response->succeeded()) return MarkChangedKeys(batch);
  for (UndoPlan::Step* step : batch.steps) step->state = UndoPlan::State::kWritten;
  written_.last_revision = response->header().revision();
  written_.revisions.push_back(written_.last_revision);
  written_.first_revision = written_.revisions.front();
  return absl::OkStatus();
}

absl::Status UndoWriter::OnRejected(const Batch& batch, const absl::Status& status) {
  if (IsError(status, kv::client::ServerError::kLeaseNotFound)) return MarkEndedLeases(batch);
  if (IsError(status, kv::client::ServerError::kNoSpace))
    context_.Err("Do not compact before the undo is complete. If a prefix is full, root can complete it.\n");
  if (absl::IsPermissionDenied(status)) {
    context_.Err("The user may not write at least one of these keys:\n");
    for (const pb::Compare& compare : batch.request.compare())
      context_.Err("  " + Quoted(compare.key()) + "\n");
  }
  if (!ExceedsMemberLimits(status)) return status;
  if (batch.steps.size() == 1) {
    batch.steps[0]->state = UndoPlan::State::kTooLarge;
  } else {
    limits_.operations = std::ssize(batch.steps) / 2;  // Another member, or etcd behind it, has lower limits.
  }
  return absl::OkStatus();
}

absl::Status UndoWriter::MarkChangedKeys(const Batch& batch) {
  pb::TxnRequest reads;
  for (const pb::Compare& compare : batch.request.compare()) {
    pb::RangeRequest& read = *reads.add_success()->mutable_request_range();
    read.set_key(compare.key());
    read.set_keys_only(true);
  }
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse found,
                         context_.client().kv().Txn(reads, context_.call_options()));
  bool marked = false;
  for (int i = 0; i < std::min(found.responses_size(), reads.success_size()); ++i) {
    const auto& kvs = found.responses(i).response_range().kvs();
    if ((kvs.empty() ? 0 : kvs[0].mod_revision()) == batch.request.compare(i).mod_revision()) continue;
    batch.steps[static_cast<std::size_t>(i)]->state = UndoPlan::State::kChanged;
    marked = true;
  }
  return marked ? absl::OkStatus() : absl::AbortedError("a key was created and deleted during the undo");
}

absl::Status UndoWriter::MarkEndedLeases(const Batch& batch) {
  KnownLeases leases(context_);
  bool marked = false;
  for (int i = 0; i < batch.request.success_size(); ++i) {
    const std::int64_t lease = batch.request.success(i).request_put().lease();
    if (lease == 0) continue;
    CAIRN_ASSIGN_OR_RETURN(const bool exists, leases.Exists(lease));
    if (exists) continue;
    batch.steps[static_cast<std::size_t>(i)]->state = UndoPlan::State::kLeaseEnded;
    marked = true;
  }
  return marked ? absl::OkStatus()
                : absl::AbortedError("a lease ended and was granted again during the undo");
}

}  // namespace cairn::ctl
