#include "kv/store/compaction/removal_window.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/store/background_write.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kMinReclaimBytes = 512 << 10;
constexpr std::size_t kRunsPerReclaim = 4096;
constexpr std::size_t kMaxWindowBytes = 12 << 20;

// Work relative to the scan of a small record, with what RocksDB does later.
constexpr std::size_t kBytesPerWork = 2048;
constexpr std::size_t kRowsPerWork = 2;
constexpr std::size_t kAscendingDeletionWork = 3;
constexpr std::size_t kRandomDeletionWork = 8;

// RocksDB reads the records that a range deletion covers, so one deletion must not cause much work at once.
constexpr std::size_t kMaxRunWork = 64 << 10;
// The first read after a range deletion sorts all of those in the memtable.
constexpr std::size_t kRangesPerFlush = 1024;

RevisionId After(RevisionId id) { return {.main = id.main, .sub = id.sub + 1}; }

bool IsRowIn(const RecordSet& set, RevisionId end, std::string_view row) {
  const std::optional<RevisionId> id = schema::IdOfHistoryKey(row);
  return id && *id < end && set.Contains(*id);
}

}  // namespace

RemovalWindow::RemovalWindow(OrderedKv& kv, const StoreOptions& options, const schema::Compaction& compaction,
                             Method method)
    : kv_(kv), options_(options), compaction_(compaction), method_(method) {}

absl::StatusOr<std::int64_t> RemovalWindow::Step() {
  CAIRN_ASSERT(!finished(), "the window up to {} is finished", end_.main);
  step_items_ = step_bytes_ = step_work_ = 0;
  while (!finished() && !StepIsFull()) {
    CAIRN_RETURN_IF_ERROR(RunPhase());
    CAIRN_RETURN_IF_ERROR(kv_.Write(*batch_));
    batch_->Clear();
  }
  return static_cast<std::int64_t>(step_work_);
}

absl::Status RemovalWindow::RunPhase() {
  if (phase_ == Phase::kScan) return Scan();
  if (phase_ == Phase::kPurge) return Purge();
  if (phase_ == Phase::kSweep) return Sweep();
  if (phase_ == Phase::kOrderedRows) return DeleteOrderedRows();
  return DeleteRecords();
}

void RemovalWindow::Enter(Phase phase) {
  CAIRN_ASSERT(phase > phase_, "phase {} after {}", static_cast<int>(phase), static_cast<int>(phase_));
  phase_ = phase;
  next_record_ = {};
  if (phase > Phase::kSweep) purge_.reset();
}

absl::Status RemovalWindow::Scan() {
  const std::unique_ptr<Cursor> cursor = RecordsFrom(end_);
  for (; cursor->Valid() && !StepIsFull(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_RETURN_IF_ERROR(Visit(id, cursor->value()));
    end_ = After(id);
    ++scanned_;
    scanned_bytes_ += cursor->value().size();
    CountRead(cursor->value().size());
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  reached_target_ = !cursor->Valid();
  // The purge gets a copy of `dead_`.
  const std::size_t bytes = live_.bytes() + 2 * dead_.bytes() + ordered_.bytes();
  const bool full = scanned_ >= options_.compaction_window || bytes >= kMaxWindowBytes;
  return reached_target_ || full ? EndScan() : absl::OkStatus();
}

absl::Status RemovalWindow::Visit(RevisionId id, std::string_view value) {
  CAIRN_ASSERT(id >= end_ && id.main >= compaction_.done, "scanned {} after {}, compacted at {}", id.main,
               end_.main, compaction_.done);
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(value));
  if (change.previous && (*change.previous >= id || change.previous->main < Revision{0}))
    return schema::MalformedRecord(id);
  live_.Insert(id);
  if (method_ == Method::kEach) return DeleteRowsOf(id, change);
  // A watcher at the compact revision may look up the version before it, and must not find an older one.
  const bool at_target = id.main == compaction_.target && !Sabotaged("sweep-the-version-before-the-mark");
  if (!at_target && RemovesPrevious(id, change)) MarkDead(*change.previous);
  if (at_target || change.deletion) ordered_.Insert(id);
  if (RemovesItself(id, change) && Sabotaged("sweep-deletions-with-the-versions")) MarkDead(id);
  return absl::OkStatus();
}

absl::Status RemovalWindow::EndScan() {
  if (method_ == Method::kEach || dead_.empty()) {
    Enter(Phase::kOrderedRows);
    return absl::OkStatus();
  }
  CAIRN_PROBE("compaction_sweeps_versions");
  Enter(purge_ != nullptr ? Phase::kPurge : Phase::kSweep);
  if (purge_ == nullptr) return absl::OkStatus();
  return purge_->Begin([dead = dead_, end = end_](std::string_view row) { return IsRowIn(dead, end, row); });
}

absl::Status RemovalWindow::Purge() {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::uint64_t> rows, purge_->RewriteNextTable());
  if (!rows) Enter(Phase::kSweep);
  step_items_ += rows.value_or(0);
  step_work_ += rows.value_or(0) / kRowsPerWork;
  return absl::OkStatus();
}

// Deletes the dead rows that the purge has left. Only this pass establishes that there are none.
absl::Status RemovalWindow::Sweep() {
  const auto cursor = kv_.NewCursor(Family::kVersions,
                                    {.lower = next_row_, .upper = std::nullopt, .cache = CacheUse::kBypass});
  std::size_t rows = 0;
  for (cursor->Seek(next_row_); cursor->Valid() && !StepIsFull(); cursor->Next()) {
    step_bytes_ += cursor->key().size();
    if (++rows % kRowsPerWork == 0) CountRead(0);
    if (!IsRowIn(dead_, end_, cursor->key())) continue;
    batch_->Delete(Family::kVersions, cursor->key());
    CountDeletion(kAscendingDeletionWork);
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv_, *batch_));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  if (cursor->Valid()) {
    next_row_ = cursor->key();
  } else {
    Enter(Phase::kOrderedRows);
  }
  return absl::OkStatus();
}

absl::Status RemovalWindow::DeleteOrderedRows() {
  std::optional<RevisionId> id = ordered_.LowerBound(next_record_);
  const std::unique_ptr<Cursor> cursor = id ? RecordsFrom(*id) : nullptr;
  for (; id && !StepIsFull(); id = ordered_.LowerBound(next_record_)) {
    next_record_ = After(*id);
    const std::string key = schema::RevisionKey(*id);
    cursor->Seek(key);
    CAIRN_RETURN_IF_ERROR(cursor->status());
    // After a crash, the scan may have met a record that was deleted by range. Its rows went before it.
    if (!cursor->Valid() || cursor->key() != key) continue;
    CountRead(cursor->value().size());
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    CAIRN_RETURN_IF_ERROR(DeleteRowsOf(*id, change));
  }
  if (!id) Enter(Phase::kRecords);
  return absl::OkStatus();
}

absl::Status RemovalWindow::DeleteRowsOf(RevisionId id, const schema::Change& change) {
  const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
  if (!kv) return schema::MalformedRecord(id);
  const auto delete_version = [&](RevisionId dead) {
    batch_->Delete(Family::kVersions, schema::HistoryKey(kv->key, dead));
    MarkDead(dead);
    CountDeletion(kRandomDeletionWork);
  };
  if (RemovesPrevious(id, change) && !dead_.Contains(*change.previous)) delete_version(*change.previous);
  if (RemovesItself(id, change)) {
    delete_version(id);
    const std::string row = schema::LatestKey(kv->key);
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, schema::LatestVersion(kv_, nullptr, row));
    if (latest && latest->id == id) batch_->Delete(Family::kIndex, row);
  }
  return WriteIfLarge(kv_, *batch_);
}

absl::Status RemovalWindow::DeleteRecords() {
  // The share bounds how much the engine rewrites for each byte that was written.
  large_share_ =
      large_share_ || (scanned_bytes_ >= kMinReclaimBytes && scanned_bytes_ >= kv_.total_bytes() / 8);
  std::optional<RevisionId> id = dead_.LowerBound(next_record_);
  for (; id && !StepIsFull(); id = dead_.LowerBound(next_record_)) CAIRN_RETURN_IF_ERROR(DeleteRun(*id));
  if (!id) Enter(Phase::kFinished);
  return absl::OkStatus();
}

// Deletes dead records from `first` up to the next live one.
absl::Status RemovalWindow::DeleteRun(RevisionId first) {
  // Which records lie between those before the window is unknown.
  const bool scanned = first >= compaction_.next || Sabotaged("range-delete-before-the-window");
  const RevisionId limit = scanned ? live_.LowerBound(first).value_or(end_) : After(first);
  CAIRN_ASSERT(first < limit && limit <= end_, "the dead record {}.{} is live or not scanned", first.main,
               first.sub);
  const std::size_t work_each = 1 + scanned_bytes_ / scanned_ / kBytesPerWork;
  const std::size_t longest = std::max(options_.compaction_run, kMaxRunWork / work_each);
  const std::vector<RevisionId> run = dead_.Between(first, limit, longest);
  next_record_ = After(run.back());
  step_items_ += run.size();
  step_work_ += run.size() * work_each;
  // Only a range deletion makes the engine reclaim space soon, and it takes the other deletions along.
  const bool reclaims = large_share_ && runs_++ % kRunsPerReclaim == 0;
  if (run.size() < options_.compaction_run && !reclaims) {
    CountDeletion(run.size() * kAscendingDeletionWork);
    for (const RevisionId id : run) batch_->Delete(Family::kRevisions, schema::RevisionKey(id));
    return WriteIfLarge(kv_, *batch_);
  }
  CAIRN_PROBE("compaction_removes_a_run");
  batch_->DeleteRange(Family::kRevisions, schema::RevisionKey(first), schema::RevisionKey(next_record_));
  return ++ranges_ % kRangesPerFlush == 0 ? kv_.FlushAll() : absl::OkStatus();
}

// A key can change several times in one revision, and a watcher at the compact revision must see each change,
// so those stay until the next compaction.
bool RemovalWindow::RemovesPrevious(RevisionId id, const schema::Change& change) const {
  if (!change.previous) return false;
  const bool was_due = id.main <= compaction_.done && change.previous->main < compaction_.done;
  return !was_due && change.previous->main < compaction_.target;
}

bool RemovalWindow::RemovesItself(RevisionId id, const schema::Change& change) const {
  return change.deletion && (id.main < compaction_.target || Sabotaged("compact-a-deletion-at-the-mark"));
}

void RemovalWindow::MarkDead(RevisionId id) {
  live_.Erase(id);
  dead_.Insert(id);
}

std::unique_ptr<Cursor> RemovalWindow::RecordsFrom(RevisionId id) const {
  const std::string from = schema::RevisionKey(id);
  const std::string to = schema::RevisionKey({.main = Next(compaction_.target), .sub = 0});
  auto cursor = kv_.NewCursor(Family::kRevisions, {.lower = from, .upper = to, .cache = CacheUse::kBypass});
  cursor->Seek(from);
  return cursor;
}

void RemovalWindow::CountRead(std::size_t bytes) {
  ++step_items_;
  step_bytes_ += bytes;
  step_work_ += 1 + bytes / kBytesPerWork;
}

void RemovalWindow::CountDeletion(std::size_t work) {
  step_work_ += work;
  deletion_work_ += work;
}

bool RemovalWindow::StepIsFull() const {
  return step_items_ >= options_.compaction_step || step_bytes_ >= options_.compaction_step_bytes;
}

std::int64_t RemovalWindow::work_per_change() const {
  // Each record is read twice: by the scan, and by RocksDB when it drops it.
  const std::size_t work = 2 * (scanned_ + scanned_bytes_ / kBytesPerWork) + deletion_work_;
  return static_cast<std::int64_t>(work / std::max<std::size_t>(scanned_, 1));
}

bool RemovalWindow::frees_much_space() const {
  return ranges_ > 0 && (large_share_ || scanned_bytes_ >= options_.compaction_step_bytes);
}

}  // namespace cairn::kv
