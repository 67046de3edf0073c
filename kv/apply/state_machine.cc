#include "kv/apply/state_machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/apply/command_key.h"
#include "kv/apply/membership.h"
#include "kv/model/command.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A batch is committed when its responses reach this size. Read-heavy transactions barely grow the batch, so
// their responses would otherwise accumulate in memory.
constexpr std::size_t kAnswersBytes = std::size_t{16} << 20;

// The number of entries whose keys are prefetched together. The data must fit in one core's cache.
constexpr std::size_t kLookAhead = 64;

}  // namespace

KvStateMachine::KvStateMachine(Store& store, const Options& options)
    : store_(store), options_(options), writer_(NewWriter()) {}

std::unique_ptr<Writer> KvStateMachine::NewWriter() {
  return std::make_unique<Writer>(
      store_.generation(), WriterOptions{.batch_bytes = options_.batch_bytes,
                                         .feed_bytes = options_.feed_bytes,
                                         .between_batches = [this] { store_.FreezeIndex(Freeze::kIfFull); }});
}

raft::SnapshotMeta KvStateMachine::recovered() const {
  return SnapshotMetaOf(writer_->state(), writer_->members());
}

absl::Status KvStateMachine::Apply(std::span<raft::ApplyItem> items) {
  CAIRN_RETURN_IF_ERROR(store_.background_status());
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i % kLookAhead == 0) LookAhead(items.subspan(i, std::min(kLookAhead, items.size() - i)));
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
    if (item.done != nullptr) Hold(item, *std::move(result));
    if (writer_->full() || answers_bytes_ >= kAnswersBytes) CAIRN_RETURN_IF_ERROR(Commit());
  }
  return Commit();
}

void KvStateMachine::LookAhead(std::span<const raft::ApplyItem> items) {
  if (items.size() == 1) return;
  std::vector<std::string_view> keys;
  keys.reserve(items.size());
  for (const raft::ApplyItem& item : items) {
    if (item.entry.kind != raft::EntryKind::kCommand) continue;
    const std::string_view key = KeyOfCommand(item.entry.payload.bytes());
    if (!key.empty()) keys.push_back(key);
  }
  writer_->LookAhead(std::move(keys));
}

void KvStateMachine::Hold(raft::ApplyItem& item, std::unique_ptr<KvResult> result) {
  for (const Bytes& piece : result->body) answers_bytes_ += piece.view.size();
  answers_.push_back({.item = &item, .result = std::move(result)});
}

absl::StatusOr<std::unique_ptr<KvResult>> KvStateMachine::ApplyEntry(const raft::Entry& entry, bool answer) {
  std::unique_ptr<KvResult> result;
  switch (entry.kind) {
    case raft::EntryKind::kEmpty:
      break;
    case raft::EntryKind::kCommand: {
      CAIRN_ASSIGN_OR_RETURN(result, ApplyCommand(entry, answer));
      break;
    }
    case raft::EntryKind::kMembership: {
      CAIRN_ASSIGN_OR_RETURN(Members members, MembersAfter(writer_->members(), entry.payload.bytes()));
      writer_->SetMembers(std::move(members));
      break;
    }
  }
  writer_->EndEntry(entry.id, entry.time);
  if (answer && result == nullptr) {
    result = std::make_unique<KvResult>();
    result->revision = writer_->revision();
  }
  return result;
}

absl::StatusOr<std::unique_ptr<KvResult>> KvStateMachine::ApplyCommand(const raft::Entry& entry,
                                                                       bool answer) {
  CAIRN_ASSIGN_OR_RETURN(const Command command, DecodeCommand(entry.payload.bytes()));
  ApplyContext context{.writer = *writer_,
                       .index = entry.id.index,
                       .time = entry.time,
                       .leases = lease_counts_,
                       .digests_heard = digests_heard_,
                       .term = entry.id.term,
                       .auth_effects = auth_effects_,
                       .answer = answer,
                       .answer_bytes = options_.answer_bytes,
                       .session_answer_bytes = options_.session_answer_bytes,
                       .pin_bytes = options_.pin_bytes};
  if (answer && options_.answers != nullptr) context.share = AnswerShare(*options_.answers);
  return ApplyAny(context, command);
}

absl::Status KvStateMachine::Commit() {
  CAIRN_RETURN_IF_ERROR(writer_->Commit());
  const Writer::Visible visible = writer_->TakeVisible();
  if (feed_ != nullptr) {
    if (!visible.revisions.empty()) feed_->OnRevisions(visible.revisions);
    if (visible.compacted) feed_->OnCompacted(*visible.compacted);
  }
  for (AppliedLogin& login : std::exchange(auth_effects_.logins, {})) {
    if (options_.on_login) options_.on_login(std::move(login));
  }
  // A restarted member serves its flushed state until it has replayed the log.
  if (std::exchange(auth_effects_.access_restricted, false)) store_.StartFlush();
  answers_bytes_ = 0;
  for (Answer& answer : std::exchange(answers_, {})) {
    answer.item->Answer(std::move(answer.result));
  }
  TellCourt();
  // Runs after the responses, because a full key index blocks until the write-behind catches up.
  if (visible.compacted) store_.StartCompaction();
  store_.FreezeIndex(Freeze::kIfFull);
  writer_->RefreshView();
  return absl::OkStatus();
}

// Runs after the commit, because a report may refer to an entry of the same batch.
void KvStateMachine::TellCourt() {
  for (const DigestReport& report : std::exchange(digests_heard_, {})) {
    if (options_.court == nullptr) continue;
    const std::optional<std::uint64_t> own = store_.generation()->digests().At(report.index);
    options_.court->Hear(report, own, writer_->members().config);
  }
}

std::uint64_t KvStateMachine::unflushed_bytes() const { return store_.generation()->kv().unflushed_bytes(); }

bool KvStateMachine::upkeep_lags() const {
  const std::shared_ptr<Generation> generation = store_.generation();
  return generation->compactor().overtaken() || generation->kv().upkeep_lags();
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> KvStateMachine::OpenSnapshot() {
  return store_.OpenSnapshot();
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> KvStateMachine::ReceiveSnapshot(
    const raft::SnapshotMeta& meta, std::string_view manifest) {
  return store_.ReceiveSnapshot(meta, manifest);
}

absl::Status KvStateMachine::Install(std::unique_ptr<raft::SnapshotSink> sink) {
  CAIRN_RETURN_IF_ERROR(store_.Install(std::move(sink)));
  const std::shared_ptr<Generation> generation = store_.generation();
  writer_ = NewWriter();
  if (feed_ != nullptr) feed_->OnStateReplaced(generation->current(), generation->compacted());
  return absl::OkStatus();
}

}  // namespace cairn::kv
