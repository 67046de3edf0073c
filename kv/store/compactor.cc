#include "kv/store/compactor.h"

#include <algorithm>
#include <memory>
#include <string>

#include "kv/model/key_value.h"
#include "kv/store/background_write.h"
#include "kv/store/observer.h"
#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

RevisionId After(RevisionId id) { return {.main = id.main, .sub = id.sub + 1}; }

}  // namespace

absl::Status Compactor::Load() {
  CAIRN_ASSIGN_OR_RETURN(
      const schema::Compaction stored,
      schema::ReadMeta(kv_, schema::kCompactionRow, schema::DecodeCompaction, schema::Compaction{}));
  done_.store(stored.done.value());
  target_.store(stored.target.value());
  if (stored.target != stored.done) {
    CAIRN_PROBE("compaction_resumed");
    progress_ = stored;
    next_ = stored.next;
  }
  return absl::OkStatus();
}

bool Compactor::lagging() const {
  const Revision target{target_.load()};
  return done() < target && target < Revision{compacted_.load()};
}

absl::StatusOr<bool> Compactor::Step() {
  if (!progress_) {
    const Revision target{compacted_.load()};
    if (target <= done()) return false;
    if (options_.observer != nullptr) options_.observer->BeforeRemoval(kv_, target);
    // Includes the previous compact revision, whose tombstones were kept for watchers.
    next_ = {.main = std::max(done(), Revision{0}), .sub = 0};
    progress_ = schema::Compaction{.done = done(), .target = target, .next = next_};
    target_.store(target.value());
  }
  CAIRN_ASSIGN_OR_RETURN(const Revision watermark,
                         schema::ReadMeta(kv_, schema::kWatermarkRow, schema::DecodeRevision, Revision{0}));
  // Each new compact revision schedules a write-behind and then another step, so the work resumes.
  if (watermark < progress_->target && !index_.Empty()) return false;
  CAIRN_ASSIGN_OR_RETURN(const bool finished, ScanRecords());
  return !finished || Revision{compacted_.load()} > done();
}

// Scans the records of one step. Returns true at the end of the scan.
absl::StatusOr<bool> Compactor::ScanRecords() {
  const std::string from = schema::RevisionKey(next_);
  const auto cursor = kv_.NewCursor(
      Family::kRevisions, {.lower = from,
                           .upper = schema::RevisionKey({.main = Next(progress_->target), .sub = 0}),
                           .cache = CacheUse::kBypass});  // Read only once.
  const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
  std::size_t scanned = 0;
  std::size_t bytes = 0;
  for (cursor->Seek(from);
       cursor->Valid() && scanned < options_.compaction_step && bytes < options_.compaction_step_bytes;
       cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    CAIRN_RETURN_IF_ERROR(VisitRecord(id, change, *batch));
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv_, *batch));
    next_ = After(id);
    ++scanned;
    bytes += cursor->value().size();
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  const bool finished = !cursor->Valid();
  CAIRN_RETURN_IF_ERROR(kv_.Write(*batch));
  if (finished || window_.size() >= options_.compaction_window) {
    CAIRN_RETURN_IF_ERROR(EndWindow(next_, finished));
  }
  return finished;
}

absl::Status Compactor::VisitRecord(RevisionId id, const schema::Change& change, WriteBatch& batch) {
  const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
  if (!kv) return schema::MalformedRecord(id);
  CAIRN_ASSERT(id.main >= progress_->done || progress_->done < Revision{0},
               "scanned {} below the compact revision {}", id.main, progress_->done);
  const bool dead_itself =
      change.deletion && (id.main < progress_->target || Sabotaged("compact-a-deletion-at-the-mark"));
  window_.push_back({.id = id, .dead = dead_itself});
  if (change.previous && IsDue(id, *change.previous)) {
    CAIRN_RETURN_IF_ERROR(DropIndexRow(kv->key, *change.previous, Dead::kReplaced, batch));
    MarkDead(*change.previous);
  }
  if (dead_itself) return DropIndexRow(kv->key, id, Dead::kDeletion, batch);
  return absl::OkStatus();
}

// Whether this compaction removes the version that `id` replaced. A key can change several times in one
// revision, and a watcher at the compact revision must see each change, so those stay until the next
// compaction.
bool Compactor::IsDue(RevisionId id, RevisionId replaced) const {
  const bool was_due = id.main <= progress_->done && replaced.main < progress_->done;
  return !was_due && replaced.main < progress_->target;
}

absl::Status Compactor::DropIndexRow(std::string_view key, RevisionId id, Dead dead,
                                     WriteBatch& batch) const {
  batch.Delete(Family::kVersions, schema::HistoryKey(key, id));
  if (dead == Dead::kReplaced) return absl::OkStatus();
  const std::string row = schema::LatestKey(key);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, schema::LatestVersion(kv_, nullptr, row));
  if (latest && latest->id == id) batch.Delete(Family::kIndex, row);
  return absl::OkStatus();
}

void Compactor::MarkDead(RevisionId id) {
  const auto found =
      std::lower_bound(window_.begin(), window_.end(), id,
                       [](const WindowRecord& seen, RevisionId wanted) { return seen.id < wanted; });
  if (found != window_.end() && found->id == id) {
    found->dead = true;
  } else {
    dead_before_.push_back(id);
  }
}

// Deletes the oldest records first: a rescan after a crash finds a dead record only through its successor.
absl::Status Compactor::EndWindow(RevisionId next, bool finished) {
  const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
  std::ranges::sort(dead_before_);
  for (const RevisionId id : dead_before_) {
    batch->Delete(Family::kRevisions, schema::RevisionKey(id));
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv_, *batch));
  }
  for (auto it = window_.begin(); it != window_.end();) {
    const auto end =
        std::find_if(it, window_.end(), [it](const WindowRecord& seen) { return seen.dead != it->dead; });
    if (it->dead && static_cast<std::size_t>(end - it) >= options_.compaction_run) {
      CAIRN_PROBE("compaction_removes_a_run");
      batch->DeleteRange(Family::kRevisions, schema::RevisionKey(it->id),
                         schema::RevisionKey(After((end - 1)->id)));
      it = end;
      continue;
    }
    for (; it != end; ++it) {
      if (it->dead) batch->Delete(Family::kRevisions, schema::RevisionKey(it->id));
      CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv_, *batch));
    }
  }
  CAIRN_RETURN_IF_ERROR(schema::DeleteStampRows(kv_, stamps_from_, finished ? progress_->target : next.main));
  progress_->next = next;
  if (finished) progress_->done = progress_->target;
  batch->Put(Family::kMeta, schema::kCompactionRow, schema::EncodeCompaction(*progress_));
  CAIRN_RETURN_IF_ERROR(kv_.Write(*batch));
  window_.clear();
  dead_before_.clear();
  if (finished) {
    done_.store(progress_->done.value());
    progress_.reset();
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv
