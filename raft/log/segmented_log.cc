#include "raft/log/segmented_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <span>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/core/entry.h"
#include "raft/log/entropy.h"
#include "raft/log/format.h"
#include "raft/log/metadata.h"
#include "raft/log/records.h"
#include "raft/log/recovery.h"
#include "raft/log/segment.h"
#include "raft/log/spare_pool.h"

namespace cairn::raft {
namespace {

// Maps each index of the log to its term, in memory proportional to the number of terms.
class TermMap {
 public:
  TermMap(EntryId base, std::span<const Entry> entries);

  [[nodiscard]] const EntryId& base() const { return base_; }
  [[nodiscard]] const EntryId& last() const { return last_; }
  // REQUIRES: base().index <= index <= last().index.
  [[nodiscard]] EntryId At(Index index) const;

  // REQUIRES: `id` directly follows last(), and its term is not lower.
  void Append(const EntryId& id);
  // REQUIRES: base().index <= index <= last().index.
  void TruncateAfter(Index index);
  // Makes `index` the base. REQUIRES: base().index <= index <= last().index.
  void ReleaseUpTo(Index index);

 private:
  EntryId base_;
  EntryId last_;  // Invariant: base_.index <= last_.index.
  // The first entry of each term after base_. Invariant: indexes and terms increase.
  std::deque<EntryId> starts_;
};

TermMap::TermMap(EntryId base, std::span<const Entry> entries) : base_(base), last_(base) {
  for (const Entry& entry : entries) Append(entry.id);
}

EntryId TermMap::At(Index index) const {
  CAIRN_ASSERT(index >= base_.index, "index={} base={}", index, base_.index);
  CAIRN_ASSERT(index <= last_.index, "index={} last={}", index, last_.index);
  const auto later =
      std::upper_bound(starts_.begin(), starts_.end(), index,
                       [](Index wanted, const EntryId& start) { return wanted < start.index; });
  return {later == starts_.begin() ? base_.term : std::prev(later)->term, index};
}

void TermMap::Append(const EntryId& id) {
  CAIRN_ASSERT(id.index == Next(last_.index), "gap: index={} last={}", id.index, last_.index);
  CAIRN_ASSERT(id.term >= last_.term, "term falls: index={} term={} before={}", id.index, id.term,
               last_.term);
  if (id.term != last_.term) starts_.push_back(id);
  last_ = id;
}

void TermMap::TruncateAfter(Index index) {
  last_ = At(index);
  while (!starts_.empty() && starts_.back().index > index) starts_.pop_back();
}

void TermMap::ReleaseUpTo(Index index) {
  base_ = At(index);
  while (!starts_.empty() && starts_.front().index <= index) starts_.pop_front();
}

}  // namespace

struct SegmentedLog::State {
  State(Disk& disk_in, SparePool pool_in, Salt salt_in, const LogContents& contents)
      : disk(disk_in),
        pool(std::move(pool_in)),
        salt(salt_in),
        hard_state(contents.hard_state),
        terms(contents.base, contents.entries),
        committed(contents.committed) {}

  Disk& disk;
  SparePool pool;
  const Salt salt;  // For new segments; `current` may have an older one.
  std::unique_ptr<Segment> current;
  std::deque<SegmentInfo> segments;  // Oldest first. Invariant: the last one describes `current`.
  HardState hard_state;              // The latest written.
  TermMap terms;
  Index committed;          // As recorded. Invariant: at most terms.last().index.
  EntryId reported_commit;  // From SetCommitted().
  BatchNumber next_batch{1};
  RecordWriter batch;
  std::optional<LogMetadataWriter> metadata_writer;
  absl::Status failed;  // The first error; permanent.

  // A failed operation leaves the disk in an unknown state, which only recovery can resolve.
  absl::Status LatchError(absl::Status status) {
    failed = status;
    return status;
  }

  [[nodiscard]] LogMetadata metadata() const {
    return {.hard_state = hard_state, .generation = segments.back().generation, .next_batch = next_batch};
  }
  absl::Status UpdateMetadata() {
    return metadata_writer ? metadata_writer->Update(metadata()) : absl::OkStatus();
  }

  bool MaybeAdvanceCommitted();
  absl::Status MarkSynced();
  absl::Status Write(std::span<const LogWrite> writes);
  void Encode(const LogWrite& write, Index& lowest_kept);
  absl::Status BeginSegment(bool resets_log, EntryId before, const HardState& hard_state_before,
                            std::uint64_t frame_bytes);
  absl::Status ReleaseUpTo(Index index);
  absl::Status Reset(EntryId base);
};

absl::StatusOr<SegmentedLog::Opened> SegmentedLog::Open(Disk& disk, const LogOptions& options) {
  CAIRN_ASSERT(options.segment_bytes >= 2 * kSegmentHeaderBytes, "segment_bytes={}", options.segment_bytes);
  CAIRN_ASSERT(options.spare_segments >= 0, "spare_segments={}", options.spare_segments);
  CAIRN_ASSERT(options.salt != kNoSalt, "a salt of {}", kNoSalt);
  CAIRN_ASSIGN_OR_RETURN(RecoveredLog found, Recover(disk));
  if (found.segments.empty() && options.must_exist) return absl::NotFoundError("there is no segment");
  // After a process crash, the recovered data may exist only in the page cache. Make it durable before
  // building on it: the directory here, the last segment below.
  CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
  CAIRN_ASSIGN_OR_RETURN(SparePool pool,
                         SparePool::Open(disk, RoundUp(options.segment_bytes, kSegmentHeaderBytes),
                                         options.spare_segments, options.extra_spare_segments));
  auto state = std::make_unique<State>(disk, std::move(pool),
                                       options.salt ? *options.salt : Salt{RandomNonZero()}, found.contents);
  if (found.segments.empty()) {
    CAIRN_RETURN_IF_ERROR(state->pool.PrepareOne());
    CAIRN_RETURN_IF_ERROR(state->BeginSegment(/*resets_log=*/true, found.contents.base,
                                              found.contents.hard_state,
                                              /*frame_bytes=*/0));
  } else {
    state->segments.assign(found.segments.begin(), found.segments.end());
    state->next_batch = found.next_batch;
    CAIRN_ASSIGN_OR_RETURN(state->current,
                           Segment::Continue(disk, {.generation = found.segments.back().generation,
                                                    .salt = found.salt,
                                                    .end = found.end,
                                                    .clear_tail = found.clear_tail,
                                                    .last_batch = std::move(found.last_batch)}));
    for (const SegmentInfo& segment : found.obsolete_segments) {
      CAIRN_RETURN_IF_ERROR(state->pool.Recycle(SegmentName(segment.generation), segment.bytes));
    }
    if (!found.obsolete_segments.empty()) CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
    if (found.segments_lack_vote) {
      const LogWrite vote{.number = {}, .hard_state = found.contents.hard_state, .entries = {}};
      CAIRN_RETURN_IF_ERROR(state->Write({&vote, 1}));
    }
  }
  if (options.keep_metadata) {
    CAIRN_ASSIGN_OR_RETURN(state->metadata_writer, LogMetadataWriter::Open(disk, state->metadata()));
  }
  Opened opened{.log = std::unique_ptr<SegmentedLog>(new SegmentedLog(std::move(state))),
                .contents = std::move(found.contents)};
  return opened;
}

SegmentedLog::SegmentedLog(std::unique_ptr<State> state) : state_(std::move(state)) {}
SegmentedLog::~SegmentedLog() = default;

absl::Status SegmentedLog::Write(std::span<const LogWrite> writes) {
  CAIRN_RETURN_IF_ERROR(state_->failed);
  return state_->LatchError(state_->Write(writes));
}

absl::Status SegmentedLog::ReleaseUpTo(Index index) {
  CAIRN_RETURN_IF_ERROR(state_->failed);
  return state_->LatchError(state_->ReleaseUpTo(index));
}

absl::Status SegmentedLog::Reset(EntryId base) {
  CAIRN_RETURN_IF_ERROR(state_->failed);
  return state_->LatchError(state_->Reset(base));
}

absl::Status SegmentedLog::MarkSynced() {
  CAIRN_RETURN_IF_ERROR(state_->failed);
  return state_->LatchError(state_->MarkSynced());
}

void SegmentedLog::SetCommitted(const EntryId& id) {
  if (id.index > state_->reported_commit.index) state_->reported_commit = id;
}

absl::Status SegmentedLog::SyncCommitted() {
  CAIRN_RETURN_IF_ERROR(MarkSynced());
  if (!state_->metadata_writer) return absl::OkStatus();
  return state_->LatchError(state_->metadata_writer->SyncCommitRecord());
}

absl::Status SegmentedLog::PrepareSpares() {
  CAIRN_RETURN_IF_ERROR(MarkSynced());
  return state_->LatchError(state_->pool.PrepareSlice());
}

absl::Status SegmentedLog::TrimExtraSpares(bool needed) {
  CAIRN_RETURN_IF_ERROR(state_->failed);
  return state_->LatchError(state_->pool.TrimExtra(needed));
}

bool SegmentedLog::has_extra_spares() const { return state_->pool.has_extra(); }

std::uint64_t SegmentedLog::bytes_on_disk() const {
  std::uint64_t bytes = state_->pool.bytes();
  for (const SegmentInfo& segment : state_->segments) bytes += segment.bytes;
  return bytes;
}

// The log may still hold entries that a queued write will replace. Those of the committed entry's own term
// come from the same leader, so they precede it in the committed log.
bool SegmentedLog::State::MaybeAdvanceCommitted() {
  const Index index = std::min(reported_commit.index, terms.last().index);
  if (index <= std::max(committed, terms.base().index)) return false;
  if (terms.At(index).term != reported_commit.term) return false;
  committed = index;
  return true;
}

absl::Status SegmentedLog::State::MarkSynced() {
  CAIRN_RETURN_IF_ERROR(current->WriteSyncMarker(next_batch));
  if (!metadata_writer || !MaybeAdvanceCommitted()) return absl::OkStatus();
  return metadata_writer->WriteCommitRecord(terms.At(committed));
}

absl::Status SegmentedLog::State::Write(std::span<const LogWrite> writes) {
  const EntryId before = terms.last();
  const HardState hard_state_before = hard_state;
  Index lowest_kept = before.index;
  batch.Begin();
  for (const LogWrite& write : writes) Encode(write, lowest_kept);
  if (batch.empty()) return absl::OkStatus();
  committed = std::min(committed, lowest_kept);
  MaybeAdvanceCommitted();
  const std::uint64_t uncommitted = terms.last().index.value() - committed.value();
  if (committed > Index{} && uncommitted < UINT32_MAX)
    batch.set_uncommitted(static_cast<std::uint32_t>(uncommitted));

  if (batch.frame_bytes() > current->free_bytes() || current->salt() == kNoSalt) {
    CAIRN_RETURN_IF_ERROR(BeginSegment(/*resets_log=*/false, before, hard_state_before, batch.frame_bytes()));
  }
  File* companion = nullptr;
  if (metadata_writer && hard_state != hard_state_before) {
    CAIRN_ASSIGN_OR_RETURN(companion, metadata_writer->Prepare(metadata()));
  }
  CAIRN_RETURN_IF_ERROR(current->Append(batch, next_batch, companion));
  next_batch = Next(next_batch);
  for (SegmentInfo& segment : segments) segment.last = std::min(segment.last, lowest_kept);
  segments.back().last = terms.last().index;
  return UpdateMetadata();
}

// Later records win, so the order of the writes is the order of the records.
void SegmentedLog::State::Encode(const LogWrite& write, Index& lowest_kept) {
  if (write.hard_state) {
    batch.Add(*write.hard_state);
    hard_state = *write.hard_state;
  }
  if (write.entries.empty()) return;
  const Index first = write.entries.front().id.index;
  CAIRN_ASSERT(first > terms.base().index, "rewriting what was released: index={} base={}", first,
               terms.base().index);
  if (first <= terms.last().index) {
    terms.TruncateAfter(Previous(first));
    batch.AddTruncation(terms.last());
    lowest_kept = std::min(lowest_kept, terms.last().index);
  }
  for (const Entry& entry : write.entries) {
    terms.Append(entry.id);
    batch.Add(entry);
  }
}

// `before` and `hard_state_before` exclude the batch that needs the new segment.
absl::Status SegmentedLog::State::BeginSegment(bool resets_log, EntryId before,
                                               const HardState& hard_state_before,
                                               std::uint64_t frame_bytes) {
  const Generation generation = segments.empty() ? Generation{1} : Next(segments.back().generation);
  // Without a batch, the zeroes that end the log follow the header.
  const std::uint64_t bytes = kSegmentHeaderBytes + std::max<std::uint64_t>(frame_bytes, kFrameHeaderBytes);
  CAIRN_ASSIGN_OR_RETURN(const std::string spare, pool.Take(RoundUp(bytes, kSegmentHeaderBytes)));
  CAIRN_ASSIGN_OR_RETURN(current, Segment::Begin(disk, spare,
                                                 {.generation = generation,
                                                  .salt = salt,
                                                  .resets_log = resets_log,
                                                  .first_batch = next_batch,
                                                  .before = before,
                                                  .previous_end = resets_log ? 0 : current->end(),
                                                  .hard_state = hard_state_before}));
  segments.push_back({.generation = generation, .bytes = current->bytes(), .last = before.index});
  return absl::OkStatus();
}

// Releases oldest first and syncs after each, because recovery treats a gap as corruption. The open segment
// always stays.
absl::Status SegmentedLog::State::ReleaseUpTo(Index index) {
  CAIRN_ASSERT(index <= terms.last().index, "index={} last={}", index, terms.last().index);
  while (segments.size() > 1 && segments.front().last <= index) {
    const SegmentInfo& oldest = segments.front();
    CAIRN_RETURN_IF_ERROR(pool.Recycle(SegmentName(oldest.generation), oldest.bytes));
    CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
    terms.ReleaseUpTo(std::max(oldest.last, terms.base().index));
    segments.pop_front();
  }
  return absl::OkStatus();
}

// The new segment's header is the commit point. The old segments can then go in any order, and recovery
// removes those that a crash leaves.
absl::Status SegmentedLog::State::Reset(EntryId base) {
  CAIRN_RETURN_IF_ERROR(BeginSegment(/*resets_log=*/true, base, hard_state, /*frame_bytes=*/0));
  terms = TermMap(base, {});
  committed = Index{};
  CAIRN_RETURN_IF_ERROR(UpdateMetadata());
  while (segments.size() > 1) {
    CAIRN_RETURN_IF_ERROR(pool.Recycle(SegmentName(segments.front().generation), segments.front().bytes));
    segments.pop_front();
  }
  return disk.SyncDirectory();
}

}  // namespace cairn::raft
