#include "kv/apply/state_machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/apply/command_keys.h"
#include "kv/apply/membership.h"
#include "kv/model/command.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A batch is committed when its responses reach this size. Read-heavy transactions barely grow the batch, so
// their responses would otherwise accumulate in memory.
constexpr std::size_t kMaxPendingBytes = std::size_t{16} << 20;

// The number of entries whose keys are prefetched together. The data must fit in one core's cache.
constexpr std::size_t kPrefetchEntries = 64;

// Another thread received the command, at least one log sync ago.
void PrefetchCommand(std::string_view command) {
  constexpr std::size_t kLineBytes = 64;
  constexpr std::size_t kMostBytes = 512;
  for (std::size_t at = 0; at < std::min(command.size(), kMostBytes); at += kLineBytes)
    __builtin_prefetch(&command[at]);
}

}  // namespace

KvStateMachine::KvStateMachine(Store& store, const Options& options)
    : store_(store), options_(options), writer_(NewWriter()) {}

std::unique_ptr<Writer> KvStateMachine::NewWriter() {
  return std::make_unique<Writer>(store_.generation(), WriterOptions{.batch_bytes = options_.batch_bytes,
                                                                     .feed_bytes = options_.feed_bytes,
                                                                     .between_batches = [this] {
                                                                       ++batches_;
                                                                       store_.FreezeIndex(Freeze::kIfFull);
                                                                       return store_.AwaitDiskSpace();
                                                                     }});
}

raft::SnapshotMeta KvStateMachine::recovered() const {
  return SnapshotMetaOf(writer_->state(), writer_->members());
}

// Applies committed entries in log order, without a gap. The resulting state depends only on the previous
// state and the entries. It must not depend on where batches end or on whether a client waits here, because
// both differ between members, and between a first run and the replay after a crash.
//
// A rejected request is a result, and its entry counts as applied. An error means that this member cannot
// apply the entry. No later entry is applied then, because skipping one would make the member diverge.
absl::Status KvStateMachine::Apply(std::span<raft::ApplyItem> items) {
  CAIRN_RETURN_IF_ERROR(store_.background_status());
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i % kPrefetchEntries == 0)
      PrefetchKeys(items.subspan(i, std::min(kPrefetchEntries, items.size() - i)));
    raft::ApplyItem& item = items[i];
    const raft::Entry& entry = item.entry;
    CAIRN_ASSERT(entry.id.index == Next(writer_->state().applied.index), "entry {} after {}", entry.id.index,
                 writer_->state().applied.index);
    absl::StatusOr<std::unique_ptr<KvResult>> result = ApplyEntry(entry, item.done != nullptr);
    if (!result.ok()) {
      // Commits the earlier entries, unless the failed one has already changed something.
      if (writer_->between_entries()) CAIRN_RETURN_IF_ERROR(Commit());
      return result.status();
    }
    if (item.done != nullptr) DeferResponse(item, *std::move(result));
    // A load closes the API before any of its records is visible.
    const bool new_phase = writer_->follow().phase != follow_phase_.load(std::memory_order_relaxed);
    if (writer_->full() || pending_bytes_ >= kMaxPendingBytes || new_phase) CAIRN_RETURN_IF_ERROR(Commit());
  }
  return Commit();
}

void KvStateMachine::PrefetchKeys(std::span<const raft::ApplyItem> items) {
  if (items.size() == 1) return;
  std::vector<std::string_view> keys;
  keys.reserve(items.size());
  for (const raft::ApplyItem& item : items) PrefetchCommand(item.entry.payload.bytes());
  for (const raft::ApplyItem& item : items) {
    if (item.entry.kind != raft::EntryKind::kCommand) continue;
    const std::string_view key = KeyOfCommand(item.entry.payload.bytes());
    if (!key.empty()) keys.push_back(key);
  }
  writer_->PrefetchKeys(std::move(keys));
}

void KvStateMachine::DeferResponse(raft::ApplyItem& item, std::unique_ptr<KvResult> result) {
  for (const Bytes& piece : result->body) pending_bytes_ += piece.view.size();
  pending_responses_.push_back({.item = &item, .result = std::move(result)});
}

absl::StatusOr<std::unique_ptr<KvResult>> KvStateMachine::ApplyEntry(const raft::Entry& entry,
                                                                     bool wants_response) {
  std::unique_ptr<KvResult> result;
  switch (entry.kind) {
    case raft::EntryKind::kEmpty:
      break;
    case raft::EntryKind::kCommand: {
      CAIRN_ASSIGN_OR_RETURN(result, ApplyCommand(entry, wants_response));
      break;
    }
    case raft::EntryKind::kMembership: {
      CAIRN_ASSIGN_OR_RETURN(Members members, MembersAfter(writer_->members(), entry.payload.bytes()));
      if (options_.detector != nullptr) options_.detector->OnMembership(members.config);
      writer_->SetMembers(std::move(members));
      break;
    }
  }
  writer_->EndEntry(entry.id, entry.time);
  if (wants_response && result == nullptr) {
    result = std::make_unique<KvResult>();
    result->revision = writer_->revision();
  }
  return result;
}

absl::StatusOr<std::unique_ptr<KvResult>> KvStateMachine::ApplyCommand(const raft::Entry& entry,
                                                                       bool wants_response) {
  CAIRN_ASSIGN_OR_RETURN(const Command command, DecodeCommand(entry.payload.bytes()));
  ApplyContext context{.writer = *writer_,
                       .index = entry.id.index,
                       .time = entry.time,
                       .leases = lease_counts_,
                       .operation_counts = store_.reader().operation_counts(),
                       .digest_reports = digest_reports_,
                       .on_disk_report = options_.on_disk_report,
                       .term = entry.id.term,
                       .auth_effects = auth_effects_,
                       .wants_response = wants_response,
                       .max_response_bytes = options_.max_response_bytes,
                       .max_session_response_bytes = options_.max_session_response_bytes,
                       .pin_bytes = options_.pin_bytes,
                       .allow_overlapping_writes = options_.allow_overlapping_writes};
  if (wants_response && options_.response_memory != nullptr)
    context.reservation = ResponseReservation(*options_.response_memory);
  absl::StatusOr<std::unique_ptr<KvResult>> result = DispatchCommand(context, command);
  context.CountOperations();
  return result;
}

// Makes the applied entries visible: first to readers, then to watchers, and last to the clients that
// proposed them. In any other order a client could learn of a revision, from a response or an event, and then
// fail to read it on the same member. Nothing is synced here. The entries are durable in a quorum's logs, and
// a crash returns the store to a flushed state from which they are applied again.
absl::Status KvStateMachine::Commit() {
  CAIRN_ASSERT(writer_->between_entries(), "the entry after {} is partly applied",
               writer_->state().applied.index);
  CAIRN_RETURN_IF_ERROR(writer_->Commit());
  ++batches_;
  const Writer::Visible visible = writer_->TakeVisible();
  if (follow_phase_ != writer_->follow().phase) {
    follow_phase_ = writer_->follow().phase;
    if (follow_phase_ == FollowPhase::kComplete) store_.StartFlush();  // A restart then needs no etcd.
  }
  if (feed_ != nullptr) {
    if (visible.skipped) {
      feed_->OnStateReplaced(writer_->revision(), writer_->compacted());
    } else if (!visible.revisions.empty()) {
      feed_->OnRevisions(visible.revisions);
    }
  }
  for (AppliedLogin& login : std::exchange(auth_effects_.logins, {})) {
    if (options_.on_login) options_.on_login(std::move(login));
  }
  // After a crash, the recorded commit index may not cover this entry.
  if (std::exchange(auth_effects_.access_restricted, false)) store_.StartFlush();
  pending_bytes_ = 0;
  for (PendingResponse& response : std::exchange(pending_responses_, {})) {
    response.item->Respond(std::move(response.result));
  }
  DeliverDigestReports();
  // Runs after the responses, because a full key index blocks until the write-behind catches up.
  if (visible.compacted) store_.StartCompaction();
  store_.FreezeIndex(Freeze::kIfFull);
  if (visible.skipped || !visible.revisions.empty()) CAIRN_RETURN_IF_ERROR(store_.AwaitDiskSpace());
  writer_->RefreshView();
  return absl::OkStatus();
}

// Runs after the commit, because a report may refer to an entry of the same batch.
void KvStateMachine::DeliverDigestReports() {
  for (const DigestReport& report : std::exchange(digest_reports_, {})) {
    if (options_.detector == nullptr) continue;
    const DivergenceDetector::OwnState own{.digest = store_.generation()->digests().At(report.index),
                                           .unconfirmed_copy = store_.is_unconfirmed_copy()};
    if (options_.detector->OnReport(report, own, writer_->members().config)) store_.ConfirmCopy();
  }
}

std::uint64_t KvStateMachine::unflushed_bytes() const { return store_.generation()->kv().unflushed_bytes(); }

bool KvStateMachine::has_compaction_backlog() const {
  return store_.generation()->kv().has_compaction_backlog();
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> KvStateMachine::OpenSnapshot() {
  return store_.OpenSnapshot();
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> KvStateMachine::ReceiveSnapshot(
    const raft::SnapshotMeta& meta, std::string_view manifest) {
  return store_.ReceiveSnapshot(meta, manifest);
}

absl::Status KvStateMachine::Install(std::unique_ptr<raft::SnapshotSink> sink) {
  if (options_.on_login)
    options_.on_login({.entry = {}, .secret_digest = {}, .principal = {}, .skipped = true});
  CAIRN_RETURN_IF_ERROR(store_.Install(std::move(sink)));
  const std::shared_ptr<Generation> generation = store_.generation();
  writer_ = NewWriter();
  follow_phase_ = writer_->follow().phase;
  if (feed_ != nullptr) feed_->OnStateReplaced(generation->current(), generation->compacted());
  return absl::OkStatus();
}

}  // namespace cairn::kv
