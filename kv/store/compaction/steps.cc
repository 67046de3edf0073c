#include "kv/store/compaction/steps.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "kv/store/observer.h"
#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv::compaction {
namespace {

absl::StatusOr<Revision> ReadWatermark(OrderedKv& kv) {
  return schema::ReadMeta(kv, schema::kWatermarkRow, schema::DecodeRevision, Revision{0});
}

absl::StatusOr<Steps::Result> ResultOf(const absl::StatusOr<Outcome>& outcome) {
  if (!outcome.ok()) return outcome.status();
  return Steps::Result{.outcome = *outcome};
}

}  // namespace

absl::StatusOr<schema::Compaction> Steps::Load() {
  CAIRN_ASSIGN_OR_RETURN(progress_, schema::ReadMeta(kv_, schema::kCompactionRow, schema::DecodeCompaction,
                                                     schema::Compaction{}));
  progress_.target = progress_.done;  // An unfinished removal begins again.
  return progress_;
}

absl::StatusOr<Steps::Result> Steps::Make(const Input& input) {
  if (const auto* removing = std::get_if<Removing>(&input.state)) return Remove(removing->target);
  CAIRN_ASSERT(progress_.done == input.status.removed && progress_.target == progress_.done,
               "stored {} to {}, removed {}", progress_.done, progress_.target, input.status.removed);
  if (input.status.damaged) return Result{.outcome = Outcome::kEnded, .dead_bytes = 0};
  absl::StatusOr<Result> result;
  if (const auto* scanning = std::get_if<Scanning>(&input.state)) {
    result = ContinueScan(scanning->requests > input.status.served, input.facts);
  } else if (std::holds_alternative<Reclaiming>(input.state)) {
    result = Reclaim(input.facts);
  } else if (std::holds_alternative<Sweeping>(input.state)) {
    result = ContinueSweep(input.dead_rows);
  } else {
    result = ResultOf(MergeSmallTables(kv_, options_));
  }
  if (!absl::IsDataLoss(result.status())) return result;
  if (options_.on_damage) options_.on_damage(result.status());
  scan_.reset();
  sweep_.reset();
  reclaimers_.clear();
  return Result{.outcome = Outcome::kFoundDamage};
}

absl::StatusOr<Steps::Result> Steps::Remove(Revision target) {
  if (progress_.done == progress_.target) {
    if (options_.observer != nullptr) options_.observer->BeforeRemoval(kv_, target);
    progress_.target = target;
  }
  CAIRN_ASSERT(progress_.target == target, "removing up to {}, not {}", progress_.target, target);
  CAIRN_ASSIGN_OR_RETURN(const Revision watermark, ReadWatermark(kv_));
  if (watermark >= target || index_.Empty()) indexed_ = target;
  if (indexed_ < target) return Result{.outcome = Outcome::kEngineIsBusy};
  CAIRN_RETURN_IF_ERROR(schema::DeleteStampRows(kv_, stamps_from_, std::max(target, Revision{0})));
  progress_.done = target;
  CAIRN_RETURN_IF_ERROR(StoreProgress());
  return Result{.outcome = Outcome::kEnded};
}

absl::Status Steps::StoreProgress() {
  const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
  batch->Put(Family::kMeta, schema::kCompactionRow, schema::EncodeCompaction(progress_));
  return kv_.Write(*batch);
}

absl::Status Steps::BeginScan(bool requested, const Facts& facts) {
  const bool reclaims = requested || facts.store_bytes >= std::min(options_.reclaim_bytes, facts.room.bytes);
  // Opening rebuilds the key index from all records above the watermark, so none of them may be missing.
  CAIRN_ASSIGN_OR_RETURN(const Revision watermark, ReadWatermark(kv_));
  const Revision bound = std::clamp(progress_.target, Revision{0}, Next(watermark));
  std::vector<TableFile> tables;
  std::vector<Reclaimer::FamilySize> index;
  if (reclaims) {
    // The flush puts all dead records into tables, and makes the compact revision and the watermark durable.
    // A further scan for the same revision needs none, and may be due because the disk is full.
    if (std::exchange(flushed_bound_, bound) != progress_.target) CAIRN_RETURN_IF_ERROR(kv_.FlushAll());
    CAIRN_ASSIGN_OR_RETURN(tables, kv_.files().List(Family::kRevisions));
    CAIRN_ASSIGN_OR_RETURN(index, Reclaimer::MeasureIndex(kv_));
  }
  scan_.emplace(Scan{
      .reclaims = reclaims,
      .index = std::move(index),
      .walk =
          IndexScan(kv_, options_, {.compacted = progress_.target, .records = LiveRecords(bound, tables)})});
  return absl::OkStatus();
}

// While snapshots postpone the work, the oldest and the newest scan are kept. With only the newest, readers
// that overlap would postpone it for ever.
absl::StatusOr<Steps::Result> Steps::ContinueScan(bool requested, const Facts& facts) {
  if (!scan_) CAIRN_RETURN_IF_ERROR(BeginScan(requested, facts));
  Result result;
  if (!scan_->has_walked) {
    CAIRN_ASSIGN_OR_RETURN(scan_->has_walked, scan_->walk.Step());
    if (!scan_->has_walked) return result;
    result.dead_run = scan_->walk.longest_run();
    if (scan_->reclaims) {
      const bool everything = requested || std::ranges::any_of(reclaimers_, &Reclaimer::takes_everything);
      if (reclaimers_.size() == 2) reclaimers_.pop_back();
      reclaimers_.emplace_back(kv_, options_, std::move(scan_->walk).TakeSurvivors(), scan_->index,
                               everything);
      // This write separates later snapshots from those that pin the reclaimer.
      CAIRN_RETURN_IF_ERROR(StoreProgress());
    }
  }
  result.dead_bytes = 0;
  if (scan_->reclaims) {
    CAIRN_ASSIGN_OR_RETURN(const bool measured, reclaimers_.back().MeasureOneTable(facts.room));
    if (measured) return Result{.dead_run = std::move(result.dead_run)};
    CAIRN_ASSIGN_OR_RETURN(result.dead_bytes, reclaimers_.back().DeadBytes());
  }
  scan_.reset();
  result.outcome = Outcome::kEnded;
  return result;
}

absl::StatusOr<Steps::Result> Steps::Reclaim(const Facts& facts) {
  if (reclaimers_.empty()) return Result{.outcome = Outcome::kEnded};
  if (reclaimers_.size() == 2 && !reclaimers_.back().IsPinned()) reclaimers_.pop_front();
  Result result;
  CAIRN_ASSIGN_OR_RETURN(result.outcome, reclaimers_.front().Step(facts.room, facts.ticks));
  if (result.outcome == Outcome::kWorked || result.outcome == Outcome::kEnded) {
    CAIRN_ASSIGN_OR_RETURN(result.dead_bytes, reclaimers_.back().DeadBytes());
  }
  if (result.outcome == Outcome::kEnded) reclaimers_.pop_front();
  if (result.outcome == Outcome::kEnded && !reclaimers_.empty()) result.outcome = Outcome::kWorked;
  return result;
}

// The walk turns the rows of deleted keys into tombstones, and the descent merges those away. The engine
// keeps them for a snapshot from before the walk's end, so the descent would be in vain while there is one.
absl::StatusOr<Steps::Result> Steps::ContinueSweep(const CursorBounds& rows) {
  if (!sweep_) {
    CAIRN_PROBE("compaction_sweeps_a_range");
    sweep_.emplace(Sweep{
        .walk = IndexScan(kv_, options_,
                          {.compacted = progress_.done, .records = LiveRecords(Revision{0}, {})}, rows)});
  }
  if (!sweep_->last_write) {
    CAIRN_ASSIGN_OR_RETURN(const bool ended, sweep_->walk.Step());
    if (!ended) return Result{};
    sweep_->last_write = kv_.files().last_write();
    CAIRN_RETURN_IF_ERROR(StoreProgress());
  }
  Outcome outcome = Outcome::kEnded;
  if (sweep_->walk.dead_rows() >= kManyDeadRows) {
    if (!sweep_->descent) {
      if (kv_.files().HasSnapshotUpTo(*sweep_->last_write)) return Result{.outcome = Outcome::kPinned};
      sweep_->descent.emplace(kv_, Family::kIndex, sweep_->walk.rows());
    }
    CAIRN_ASSIGN_OR_RETURN(outcome, sweep_->descent->Step());
  }
  return Result{.outcome = outcome};
}

}  // namespace cairn::kv::compaction
