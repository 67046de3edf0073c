#include "kv/store/compaction/compactor.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "kv/store/compaction/steps.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {

using compaction::Outcome;

Compactor::Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
                     const std::atomic<std::int64_t>& compacted)
    : kv_(kv),
      options_(options),
      compacted_(compacted),
      steps_(std::make_unique<compaction::Steps>(kv, index, options)) {}

Compactor::~Compactor() = default;

// The last scan's result is used only if no entry was applied since it was saved. An earlier release or a
// crash leaves a row that names another entry, and the dead bytes are then counted again.
absl::Status Compactor::Load(const schema::StateRow& state) {
  CAIRN_ASSIGN_OR_RETURN(const schema::Compaction progress, steps_->Load());
  CAIRN_ASSIGN_OR_RETURN(
      const schema::LastScan last,
      schema::ReadMeta(kv_, schema::kLastScanRow, schema::DecodeLastScan, schema::LastScan{}));
  const absl::MutexLock lock(&mu_);
  status_.removed = status_.done = progress.done;
  status_.damaged = options_.background_jobs == 0;
  if (last.applied == state.applied.index && last.scanned != kNeverCompacted &&
      last.scanned <= std::min(progress.done, state.revision)) {
    status_.scanned = status_.reclaimed = last.scanned;
    status_.dead_bytes = last.dead_bytes;
    replaced_.Add(Previous(last.scanned), 0);
    replaced_total_ = last.replaced_bytes;
  }
  replaced_.Add(state.revision, replaced_total_);
  return absl::OkStatus();
}

absl::Status Compactor::Save(const schema::StateRow& state) {
  schema::LastScan last{.applied = state.applied.index};
  {
    const absl::MutexLock lock(&mu_);
    last.replaced_bytes = replaced_.Between(Previous(status_.scanned), state.revision);
    const bool is_settled = status_.reclaimed == status_.scanned &&
                            status_.obstacle == Status::Obstacle::kNone && !status_.damaged;
    if (!is_settled || last.replaced_bytes == UINT64_MAX || facts_.scan_bytes == 0) return absl::OkStatus();
    last.scanned = status_.scanned;
    last.dead_bytes = status_.dead_bytes;
  }
  const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
  batch->Put(Family::kMeta, schema::kLastScanRow, schema::EncodeLastScan(last));
  return kv_.Write(*batch);
}

void Compactor::Close() { steps_.reset(); }

// A sweep merges up to `merge_bytes` of the index, in the time that reads take to step over a row for every
// few of those bytes. It is due once they have spent a fair part of that, or at once for a long run.
compaction::Facts Compactor::facts() const {
  constexpr std::uint64_t kMergedBytesPerRow = 64;
  constexpr std::uint64_t kLongRun = 16 << 10;
  compaction::Facts facts = facts_;
  facts.compacted = Revision{compacted_.load()};
  // The deletions at the revision of the last scan have outlived it.
  facts.died_bytes = replaced_.Between(Previous(status_.scanned), facts.compacted);
  const std::uint64_t merged =
      std::max(std::min(facts.scan_bytes, options_.merge_bytes), options_.reclaim_bytes);
  facts.reads_skip_dead_rows =
      dead_rows_.in_all > merged / kMergedBytesPerRow || dead_rows_.in_worst >= kLongRun;
  return facts;
}

// A scan may have skipped live records when it failed, so nothing continues after an error.
absl::StatusOr<Compactor::NextStep> Compactor::Step() {
  CAIRN_RETURN_IF_ERROR(failure_);
  // An earlier release can open a store below format 6, and takes every stored record for a live one.
  CAIRN_ASSIGN_OR_RETURN(const bool has_format, schema::ExpiresByTables(kv_));
  const std::uint64_t store_bytes = kv_.total_bytes();
  const std::uint64_t index_bytes = kv_.bytes_of(Family::kIndex);
  compaction::Steps::Input input;
  {
    const absl::MutexLock lock(&mu_);
    facts_.flushes = kv_.flushes();
    facts_.store_bytes = store_bytes;
    facts_.scan_bytes = index_bytes < options_.always_scanned_bytes ? 0 : index_bytes;
    if (std::holds_alternative<compaction::Idle>(state_)) state_ = Choose(facts(), status_);
    scheduled_ = has_format && !std::holds_alternative<compaction::Idle>(state_);
    if (!scheduled_) return NextStep::kNone;
    input = {.state = state_, .facts = facts(), .status = status_, .dead_rows = dead_rows_.worst};
  }
  absl::StatusOr<compaction::Steps::Result> result = steps_->Make(input);
  failure_ = result.status();
  CAIRN_RETURN_IF_ERROR(failure_);
  if (result->dead_run.count > 0) CountDeadRows(std::move(result->dead_run.rows), result->dead_run.count);

  const absl::MutexLock lock(&mu_);
  if (result->dead_bytes) status_.dead_bytes = *result->dead_bytes;
  compaction::Facts after = facts();
  after.room = input.facts.room;  // The tables were chosen for this room, whatever it is by now.
  state_ = Advance(state_, result->outcome, after, status_);
  const bool is_idle = std::holds_alternative<compaction::Idle>(state_);
  if (is_idle && std::holds_alternative<compaction::Sweeping>(input.state)) {
    dead_rows_ = {};
    steps_->EndSweep();
  }
  if (is_idle || result->outcome == Outcome::kWorked || result->outcome == Outcome::kEnded)
    return NextStep::kSoon;
  // A compact revision above the watermark schedules a write-behind and another step, so the work resumes.
  scheduled_ = !std::holds_alternative<compaction::Removing>(state_);
  return scheduled_ ? NextStep::kAfterAPause : NextStep::kNone;
}

bool Compactor::Tick(Room room) {
  const absl::MutexLock lock(&mu_);
  ++facts_.ticks;
  facts_.room = room;
  facts_.flushes = kv_.flushes();
  if (scheduled_ || std::holds_alternative<compaction::Idle>(Choose(facts(), status_))) return false;
  scheduled_ = true;
  return true;
}

void Compactor::CountReplaced(Revision current, std::uint64_t bytes) {
  const absl::MutexLock lock(&mu_);
  replaced_.Add(current, replaced_total_ += bytes);
}

void Compactor::CountDeadRows(CursorBounds rows, std::uint64_t count) {
  const absl::MutexLock lock(&mu_);
  dead_rows_.in_all += count;
  if (count <= dead_rows_.in_worst) return;
  dead_rows_.worst = std::move(rows);
  dead_rows_.in_worst = count;
}

void Compactor::Await(Revision revision) {
  const absl::MutexLock lock(&mu_);
  facts_.awaited = std::max(facts_.awaited, revision);
}

std::uint64_t Compactor::RequestAll() {
  const absl::MutexLock lock(&mu_);
  return ++facts_.requests;
}

Compactor::Status Compactor::status() const {
  const absl::MutexLock lock(&mu_);
  return {status_, IsCounting(state_, facts(), status_)};
}

}  // namespace cairn::kv
