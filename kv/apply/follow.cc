#include "kv/model/follow.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/apply/request.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/follow_rows.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The phases of a takeover from etcd.

// Only kVerifying starts an attempt, so a cancelled attempt never fences again.
bool IsTransition(const FollowState& from, const FollowState& to) {
  using enum FollowPhase;
  if (to.version != from.version + 1 || from.diverged) return false;
  if (to.attempt != from.attempt + (to.phase == kVerifying ? 1 : 0)) return false;
  switch (to.phase) {
    case kNone:
      break;
    case kLoading:
      return !HasTakenOver(from.phase);
    case kFollowing:
      return from.phase == kLoading || from.phase == kVerifying || from.phase == kUnfencing;
    case kVerifying:
      return from.phase == kFollowing;
    case kFencing:
      return from.phase == kVerifying;
    case kUnfencing:
    case kFinishing:
      return from.phase == kFencing;
    case kComplete:
      return from.phase == kFinishing;
  }
  return false;
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyFollowState(ApplyContext& context, std::string_view body) {
  Writer& writer = context.writer;
  absl::StatusOr<FollowState> next = schema::DecodeFollow(body);
  if (!next.ok() || !IsTransition(writer.follow(), *next) ||
      (next->phase == FollowPhase::kFinishing && next->final_revision != writer.revision())) {
    return RejectedResult(context, errors::FollowConflict());
  }
  if (writer.follow().phase == FollowPhase::kNone) {
    if (writer.revision() != kFirstRevision || writer.leases().size() > 0 || writer.auth().revision > 1)
      return RejectedResult(context, errors::FollowerNotEmpty());
    if (writer.cluster_version() < kClusterVersionWithFollow)
      writer.RaiseClusterVersion(kClusterVersionWithFollow);
  }
  writer.SetFollow(*std::move(next));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

namespace {

// Handlers that copy the followed etcd's keys, leases and users. Each command names the state that it was
// made for, so a repeated one, or one from a former leader, is rejected.

std::unique_ptr<KvResult> UndecodableSourceCommand(const ApplyContext& context) {
  return RejectedResult(context, absl::InvalidArgumentError("the copy of etcd's data cannot be decoded"));
}

// Only a load may skip revisions or compact.
std::optional<std::vector<KeyValueView>> DecodeSourceRecords(const v1::SourceChanges& changes) {
  const bool load = changes.load_version() != 0;
  std::vector<KeyValueView> records;
  Revision last{changes.after()};
  for (const std::string& bytes : changes.records()) {
    const std::optional<KeyValueView> record = DecodeKeyValue(bytes);
    if (!record || record->key.empty() || record->mod.value() <= changes.after() || record->mod < last ||
        (!load && Previous(record->mod) > last)) {
      return std::nullopt;
    }
    last = record->mod;
    records.push_back(*record);
  }
  if (changes.through() < last.value() || changes.through() == INT64_MAX) return std::nullopt;
  if (!load && (changes.through() != last.value() || changes.compact())) return std::nullopt;
  return records;
}

absl::Status CopyRecord(Writer& writer, const KeyValueView& record) {
  writer.AdvanceTo(Previous(record.mod));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> previous,
                         writer.view().Lookup(record.key, writer.including_request()));
  if (record.version != 0) return writer.PutRecord(record, previous);
  return previous ? writer.Delete(record.key, *previous) : absl::OkStatus();
}

// The records of one revision count as one group, as they did in etcd.
void CountCopiedRecords(ApplyContext& context, const std::vector<KeyValueView>& records) {
  Revision revision{0};
  for (const KeyValueView& record : records) {
    if (std::exchange(revision, record.mod) != record.mod) context.CountOperations();
    ++(record.version != 0 ? context.operations.puts : context.operations.deletes);
  }
}

void GrantProvisionalLeases(ApplyContext& context, const std::vector<KeyValueView>& records) {
  const GrantedLease lease{.ttl_seconds = kProvisionalLeaseSeconds,
                           .deadline = DeadlineAfter(context.time, kProvisionalLeaseSeconds)};
  for (const KeyValueView& record : records) {
    if (record.lease != LeaseId{0} && !context.writer.leases().Find(record.lease))
      context.writer.GrantLease(record.lease, lease);
  }
}

// After the cut-over only deadlines change: clients may have revoked or granted leases here.
void CopyLease(ApplyContext& context, const v1::SourceLeases::Lease& source) {
  Writer& writer = context.writer;
  const LeaseId id{source.id()};
  const std::int64_t ttl = std::clamp<std::int64_t>(source.ttl(), 0, kMaxLeaseTtlSeconds);
  const ClusterTime deadline =
      DeadlineAfter(context.time, std::clamp<std::int64_t>(source.remaining(), 0, ttl));
  const std::optional<GrantedLease> lease = writer.leases().Find(id);
  if (lease && lease->ttl_seconds == ttl) {
    if (deadline > lease->deadline) writer.SetLeaseDeadline(id, deadline);
  } else if (EtcdIsAuthority(writer.follow().phase) && id != LeaseId{0}) {
    if (lease) writer.RemoveLease(id);
    if (ttl > 0) writer.GrantLease(id, {.ttl_seconds = ttl, .deadline = deadline});
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplySourceChanges(ApplyContext& context, std::string_view body) {
  const auto changes = ParseBody<v1::SourceChanges>(body);
  if (!changes) return UndecodableSourceCommand(context);
  Writer& writer = context.writer;
  const FollowState& state = writer.follow();
  if (changes->after() != writer.revision().value() ||
      changes->load_version() != (state.phase == FollowPhase::kLoading ? state.version : 0)) {
    return RejectedResult(context, errors::FollowConflict());
  }
  const std::optional<std::vector<KeyValueView>> records = DecodeSourceRecords(*changes);
  if (!records) return UndecodableSourceCommand(context);
  for (const KeyValueView& record : *records) CAIRN_RETURN_IF_ERROR(CopyRecord(writer, record));
  if (changes->load_version() == 0) CountCopiedRecords(context, *records);
  if (changes->from_watch()) GrantProvisionalLeases(context, *records);
  writer.AdvanceTo(Revision{changes->through()});
  if (changes->compact() && writer.revision() > writer.compacted()) writer.SetCompacted(writer.revision());
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySourceLeases(ApplyContext& context, std::string_view body) {
  const auto source = ParseBody<v1::SourceLeases>(body);
  if (!source) return UndecodableSourceCommand(context);
  const FollowState& state = context.writer.follow();
  if (source->state_version() != state.version || !SuspendsExpiry(state.phase))
    return RejectedResult(context, errors::FollowConflict());
  for (const v1::SourceLeases::Lease& lease : source->leases()) CopyLease(context, lease);
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySourceAuth(ApplyContext& context, std::string_view body) {
  const auto source = ParseBody<v1::SourceAuth>(body);
  if (!source) return UndecodableSourceCommand(context);
  auth::State state;
  for (const v1::SourceAuth::Row& row : source->rows()) {
    if (!schema::DecodeAuthRow(row.key(), row.value(), state)) return UndecodableSourceCommand(context);
  }
  if (source->after() != context.writer.auth().revision || state.revision <= source->after() ||
      source->state_version() != context.writer.follow().version)
    return RejectedResult(context, errors::FollowConflict());
  context.auth_effects.access_restricted = true;
  context.writer.SetAuth(std::move(state));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySourcePart(ApplyContext& context, std::string_view body) {
  const auto part = ParseBody<v1::SourcePart>(body);
  if (!part) return UndecodableSourceCommand(context);
  if (!part->last()) {
    context.writer.PutCommandPart(part->number(), part->data());
    return FinishResult(context, MessageWriter(context.pin_bytes));
  }
  CAIRN_ASSIGN_OR_RETURN(std::string whole, context.writer.TakeCommandParts(part->number()));
  whole += part->data();
  if (Checksum(whole) != part->checksum()) return RejectedResult(context, errors::FollowConflict());
  const absl::StatusOr<Command> command = DecodeCommand(whole);
  if (!command.ok() ||
      (command->kind != CommandKind::kSourceChanges && command->kind != CommandKind::kSourceAuth))
    return UndecodableSourceCommand(context);
  return DispatchCommand(context, *command);
}

}  // namespace cairn::kv
