#include "kv/store/compaction/compactor.h"

#include <absl/status/status.h>

#include <algorithm>
#include <list>
#include <optional>
#include <string>

#include "kv/model/key_value.h"
#include "kv/store/background_write.h"
#include "kv/store/compaction/reclaimer.h"
#include "kv/store/observer.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"
#include "kv/store/schema/version_rows.h"
#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A watcher at the compact revision must see each of its changes, so those stay until the next compaction.
absl::Status RemoveRowsOf(OrderedKv& kv, RevisionId id, std::string_view value, Revision target,
                          WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(value));
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (!record || (change.previous && (*change.previous >= id || change.previous->main < Revision{0})))
    return schema::MalformedRecord(id);
  const auto remove = [&](RevisionId dead) {
    batch.Delete(Family::kVersions, schema::HistoryKey(record->key, dead));
    batch.Delete(Family::kRevisions, schema::RevisionKey(dead));
  };
  if (change.previous && change.previous->main < target) remove(*change.previous);
  if (!change.deletion || id.main == target) return absl::OkStatus();
  remove(id);
  const std::string row = schema::LatestKey(record->key);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, schema::LatestVersion(kv, nullptr, row));
  if (latest && latest->id == id) batch.Delete(Family::kIndex, row);
  return absl::OkStatus();
}

// The removal of history below format 6, where an earlier release may open the store and takes every stored
// record for a live one. Reads some changes from `progress.next` on, writes tombstones for what they have
// made dead, and stores the new progress.
//
// A crash may come between any two changes. The order is safe because a key's versions go oldest first: a
// deletion outlasts the versions that it hides, and a dead record the one that it names as its predecessor.
//
// REQUIRES: the target is published, the index is written up to it, and `versions` has no packed row.
absl::Status RemoveSomeRows(OrderedKv& kv, const StoreOptions& options, schema::Compaction& progress) {
  CAIRN_ASSERT(progress.done < progress.target, "removed up to {} of {}", progress.done, progress.target);
  const std::string from = schema::RevisionKey(progress.next);
  const std::string to = schema::RevisionKey({.main = Next(progress.target), .sub = 0});
  const auto cursor =
      kv.NewCursor(Family::kRevisions, {.lower = from, .upper = to, .cache = CacheUse::kBypass});
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  std::size_t changes = 0;
  std::size_t bytes = 0;
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(progress.next, schema::DecodeRevisionKey(cursor->key()));
    if (changes++ >= options.compaction_step || bytes >= options.compaction_step_bytes) break;
    bytes += cursor->value().size();
    CAIRN_RETURN_IF_ERROR(RemoveRowsOf(kv, progress.next, cursor->value(), progress.target, *batch));
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv, *batch));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  if (!cursor->Valid()) progress.done = progress.target;
  batch->Put(Family::kMeta, schema::kCompactionRow, schema::EncodeCompaction(progress));
  return kv.Write(*batch);
}

}  // namespace

// The state that only the worker thread uses.
class Compactor::Steps {
 public:
  Steps(Compactor& shared, OrderedKv& kv, const KeyIndex& index, const StoreOptions& options)
      : shared_(shared), kv_(kv), index_(index), options_(options) {}

  absl::Status Load() {
    CAIRN_ASSIGN_OR_RETURN(progress_, schema::ReadMeta(kv_, schema::kCompactionRow, schema::DecodeCompaction,
                                                       schema::Compaction{}));
    if (progress_.target != progress_.done) CAIRN_PROBE("compaction_resumed");
    shared_.done_ = progress_.done.value();
    return absl::OkStatus();
  }

  // A scan may have skipped live records when it failed, so nothing continues after an error.
  absl::StatusOr<NextStep> Step() {
    CAIRN_RETURN_IF_ERROR(failure_);
    absl::StatusOr<NextStep> next = !job_ ? Reclaim() : job_->scan ? Scan() : Prepare();
    if (absl::IsDataLoss(next.status()) && shared_.lags_above_ == kNoLag && scans_)
      return StopScanning(next.status());
    failure_ = next.status();
    return next;
  }

 private:
  // A physical compaction waits about half a second for a short read, or for the engine.
  static constexpr int kMaxPauses = 25;
  static constexpr int kMaxThoroughPauses = 3000;  // A defragmentation waits about a minute for the engine.
  // For the interval between scans. A scan reads 4 MiB of the index in about 50 ms.
  static constexpr std::uint64_t kIndexBytesPerSecond = 4 << 20;
  static constexpr std::uint64_t kTicksPerSecond = 10;
  static constexpr std::uint64_t kMaxSecondsBetweenScans = 120;

  // The work from a compaction to the end of its scan.
  struct Job {
    std::uint64_t requests = 0;  // The calls of RequestAll() that this job serves.
    bool index_is_written = false;
    bool by_tables = false;
    bool reclaims = false;
    std::vector<Reclaimer::FamilySize> index = {};
    std::optional<Survivors> survivors = {};
    std::unique_ptr<IndexScan> scan = {};
  };

  // A damaged member keeps voting until it is repaired, so damage only ends the scans and rewrites.
  NextStep StopScanning(const absl::Status& damage) {
    if (options_.on_damage) options_.on_damage(damage);
    scans_ = false;
    job_.reset();
    reclaimers_.clear();
    shared_.pinned_ = false;
    return NextStep::kSoon;
  }

  void BeginJob() {
    job_ = Job{.requests = shared_.requests_.load()};
    const Revision target{shared_.compacted_.load()};
    if (progress_.target != progress_.done || target <= progress_.done) return;
    if (options_.observer != nullptr) options_.observer->BeforeRemoval(kv_, target);
    // Includes the previous compact revision, whose deletions were kept for watchers.
    progress_ = {
        .done = progress_.done, .target = target, .next = {.main = std::max(progress_.done, Revision{0})}};
  }

  absl::StatusOr<NextStep> Prepare() {
    CAIRN_ASSIGN_OR_RETURN(const Revision watermark,
                           schema::ReadMeta(kv_, schema::kWatermarkRow, schema::DecodeRevision, Revision{0}));
    job_->index_is_written |=
        watermark >= progress_.target || progress_.done == progress_.target || index_.Empty();
    // A compact revision above the watermark schedules a write-behind and another step, so the work resumes.
    if (!job_->index_is_written) return NextStep::kNone;
    // The format is read for each step, because a tombstone for one version would remove a whole packed row.
    CAIRN_ASSIGN_OR_RETURN(job_->by_tables, schema::ExpiresByTables(kv_));
    if (!job_->by_tables && progress_.done < progress_.target) {
      shared_.lags_above_ = progress_.target.value();
      CAIRN_RETURN_IF_ERROR(RemoveSomeRows(kv_, options_, progress_));
    } else {
      shared_.lags_above_ = kNoLag;
      CAIRN_RETURN_IF_ERROR(scans_ ? BeginScan(watermark) : EndJob());
    }
    return NextStep::kSoon;
  }

  absl::Status BeginScan(Revision watermark) {
    job_->reclaims = kv_.total_bytes() >= std::min(options_.reclaim_bytes, shared_.room_.load()) ||
                     job_->requests > scanned_requests_;
    // Opening rebuilds the key index from all records above the watermark, so none of them may be missing.
    const Revision bound = std::clamp(progress_.target, Revision{0}, Next(watermark));
    std::vector<TableFile> tables;
    if (job_->reclaims) {
      // The flush puts all dead records into tables, and makes the compact revision and the watermark
      // durable.
      // A further scan for the same revision needs none, and may be due because the disk is full.
      if (std::exchange(flushed_bound_, bound) != progress_.target) CAIRN_RETURN_IF_ERROR(kv_.FlushAll());
      CAIRN_ASSIGN_OR_RETURN(tables, kv_.files().List(Family::kRevisions));
      CAIRN_ASSIGN_OR_RETURN(job_->index, Reclaimer::MeasureIndex(kv_));
    }
    job_->survivors = Survivors{.compacted = progress_.target, .records = LiveRecords(bound, tables)};
    job_->scan = std::make_unique<IndexScan>(kv_, options_, *job_->survivors);
    return absl::OkStatus();
  }

  absl::StatusOr<NextStep> Scan() {
    CAIRN_ASSIGN_OR_RETURN(const bool ended, job_->scan->Step());
    if (ended) CAIRN_RETURN_IF_ERROR(EndJob());
    return NextStep::kSoon;
  }

  // While snapshots postpone the work, the oldest and the newest scan are kept. With only the newest, readers
  // that overlap would postpone it for ever.
  absl::Status EndJob() {
    CAIRN_ASSERT(progress_.target.value() <= shared_.compacted_.load(), "removed up to {}", progress_.target);
    // Tombstones get no interval: they would pile up, and the recount of a full prefix quota waits for them.
    if (job_->reclaims && job_->by_tables) {
      shared_.scanned_store_bytes_ = kv_.total_bytes();
      shared_.ticks_until_scan_ = static_cast<std::int64_t>(
          kTicksPerSecond *
          std::min(job_->survivors->live_index_bytes / kIndexBytesPerSecond, kMaxSecondsBetweenScans));
    }
    if (job_->reclaims) {
      if (reclaimers_.size() == 2) reclaimers_.pop_back();
      reclaimers_.emplace_back(kv_, options_, *std::move(job_->survivors), job_->index, job_->by_tables);
      CAIRN_ASSIGN_OR_RETURN(shared_.dead_bytes_, reclaimers_.back().DeadBytes());
    } else {
      shared_.dead_bytes_ = 0;
    }
    CAIRN_RETURN_IF_ERROR(
        schema::DeleteStampRows(kv_, stamps_from_, std::max(progress_.target, Revision{0})));
    // This write also separates later snapshots from those that pin the reclaimer.
    progress_.done = progress_.target;
    const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
    batch->Put(Family::kMeta, schema::kCompactionRow, schema::EncodeCompaction(progress_));
    CAIRN_RETURN_IF_ERROR(kv_.Write(*batch));
    shared_.counted_ = progress_.target.value();
    shared_.last_room_ = shared_.room_.load();
    if (std::exchange(scanned_requests_, job_->requests) < job_->requests) thorough_ = reclaimers_.size();
    pauses_ = 0;
    job_.reset();
    return absl::OkStatus();
  }

  absl::StatusOr<NextStep> Reclaim() {
    if (!reclaimers_.empty()) {
      CAIRN_ASSIGN_OR_RETURN(const bool advanced, StepReclaimer());
      if (advanced) return NextStep::kSoon;
      if (thorough_ > 0 && !shared_.pinned_ ? pauses_ < kMaxThoroughPauses
                                            : pauses_ < kMaxPauses && !shared_.counting()) {
        ++pauses_;
        return NextStep::kAfterAPause;
      }
    }
    shared_.postponed_ = !reclaimers_.empty();
    shared_.done_ = progress_.done.value();
    shared_.served_requests_ = scanned_requests_;
    if (!shared_.IsScanDue()) return NextStep::kNone;
    BeginJob();
    return NextStep::kSoon;
  }

  absl::StatusOr<bool> StepReclaimer() {
    using enum Reclaimer::Result;
    if (reclaimers_.size() == 2 && !reclaimers_.back().IsPinned()) {
      reclaimers_.pop_front();
      thorough_ = std::min<std::size_t>(thorough_, 1);
    }
    if (!reclaimers_.front().lacked_space()) shared_.last_room_ = shared_.room_.load();
    CAIRN_ASSIGN_OR_RETURN(
        const Reclaimer::Result result,
        reclaimers_.front().Step({.room = shared_.last_room_, .everything = thorough_ > 0}));
    shared_.lacked_space_ = reclaimers_.front().lacked_space();
    if (!shared_.pinned_.exchange(result == kPinned) || result != kPinned) {
      CAIRN_ASSIGN_OR_RETURN(shared_.dead_bytes_, reclaimers_.back().DeadBytes());
    }
    if (result == kFinished) reclaimers_.pop_front();
    if (result == kFinished && thorough_ > 0) --thorough_;
    return result == kWorked || result == kFinished;
  }

  Compactor& shared_;
  OrderedKv& kv_;
  const KeyIndex& index_;
  const StoreOptions& options_;
  schema::Compaction progress_;
  std::optional<Job> job_;
  std::list<Reclaimer> reclaimers_;  // Oldest first.
  std::uint64_t scanned_requests_ = 0;
  std::size_t thorough_ = 0;                   // How many of the first reclaimers serve RequestAll().
  bool scans_ = options_.background_jobs > 0;  // A store that is known to be damaged has none.
  int pauses_ = 0;
  std::optional<Revision> flushed_bound_;
  std::string stamps_from_;  // The stamp rows below this key are deleted.
  absl::Status failure_;
};

Compactor::Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
                     const std::atomic<std::int64_t>& compacted)
    : compacted_(compacted), steps_(std::make_unique<Steps>(*this, kv, index, options)) {}

Compactor::~Compactor() = default;

absl::Status Compactor::Load() { return steps_->Load(); }

void Compactor::Close() { steps_.reset(); }

absl::StatusOr<Compactor::NextStep> Compactor::Step() {
  absl::StatusOr<NextStep> next = steps_->Step();
  idle_ = next.ok() && *next == NextStep::kNone;
  return next;
}

bool Compactor::SetRoom(std::uint64_t bytes) {
  room_ = bytes;
  if (ticks_until_scan_ > 0) --ticks_until_scan_;
  return (postponed_ || IsScanDue()) && idle_.exchange(false);
}

bool Compactor::Expedite(Revision revision) {
  std::int64_t known = expedited_.load();
  while (known < revision.value() && !expedited_.compare_exchange_weak(known, revision.value())) {
  }
  return ticks_until_scan_ > 0;
}

// A scan costs the same however little a compaction has removed, so frequent compactions of a large index
// would keep a core busy. They share one scan after an interval that grows with the index, unless a caller
// waits, or the store has no room to double.
//
// The live records are not kept in memory, so a goal that has become much tighter needs another scan. So does
// a rewrite for which the disk has space again.
bool Compactor::IsScanDue() const {
  constexpr std::uint64_t kRoomForARewrite = 32 << 20;
  const bool tighter = dead_bytes_ > room_ / 2 && room_ < last_room_ / 2;
  const bool may_retry = lacked_space_ && room_ > last_room_ && room_ - last_room_ > kRoomForARewrite;
  const bool may_scan = ticks_until_scan_ <= 0 || expedited_ > counted_ || room_ < scanned_store_bytes_;
  return (counting() && may_scan) || served_requests_ < requests_ || tighter || may_retry;
}

}  // namespace cairn::kv
