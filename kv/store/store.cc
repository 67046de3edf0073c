#include "kv/store/store.h"

#include <absl/synchronization/notification.h>

#include <algorithm>
#include <utility>

#include "kv/store/compaction/compactor.h"
#include "kv/store/count/count_keys.h"
#include "kv/store/count/stored_ranks.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/index/index_writer.h"
#include "kv/store/store_reader.h"
#include "kv/store/table_files.h"
#include "kv/store/tiny_sizes.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {

Store::Store(StoreDirectory& store_directory, std::unique_ptr<Worker> worker, const StoreOptions& options)
    : store_directory_(store_directory),
      options_(options),
      reader_(std::make_unique<StoreReader>([this] { return generation(); }, options_.sort_bytes)),
      worker_(std::move(worker)) {}

absl::StatusOr<std::unique_ptr<Store>> Store::Open(StoreDirectory& store_directory,
                                                   std::unique_ptr<Worker> worker,
                                                   const StoreOptions& options, const Members& bootstrap) {
  CAIRN_ASSIGN_OR_RETURN(const StoreOptions sized, WithSizesFromEnvironment(options));
  if (sized.memtable_bytes != options.memtable_bytes && options.on_warning) {
    options.on_warning("CAIRN_TEST_TABLE_KIB is set: files and caches are tiny; never do this in production");
  }
  std::unique_ptr<Store> store(new Store(store_directory, std::move(worker), sized));
  CAIRN_ASSIGN_OR_RETURN(OpenedStore opened, store_directory.OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<Generation> generation,
                         Generation::Open(std::move(opened), sized, &bootstrap));
  store->SetGeneration(std::move(generation));
  store->FreezeIndex(Freeze::kIfFull);
  store->StartCompaction();  // Finds the dead bytes, and resumes an interrupted removal.
  store->PostRankRefinement(store->generation());
  return store;
}

Store::~Store() {
  worker_->Stop();
  CancelWaiters(absl::CancelledError("the store was closed"));
}

// A newly opened generation is durable, so this also resets `flushed_`.
void Store::SetGeneration(std::shared_ptr<Generation> generation) {
  // A weak pointer, because readers may hold the generation after the worker is gone.
  generation->SetCloseExecutor([worker = std::weak_ptr<Worker>(worker_)](absl::AnyInvocable<void()> close) {
    const std::shared_ptr<Worker> alive = worker.lock();
    if (alive != nullptr) alive->Post(Worker::Urgency::kWhenIdle, std::move(close));
  });
  const raft::EntryId applied = generation->state().applied;
  std::shared_ptr<Generation> old;
  absl::MutexLock lock(&mu_);
  old = std::exchange(generation_, std::move(generation));
  flushed_ = applied;
}

std::shared_ptr<Generation> Store::generation() const {
  absl::MutexLock lock(&mu_);
  return generation_;
}

Reader& Store::reader() { return *reader_; }

void Store::FreezeIndex(Freeze when) {
  const std::shared_ptr<Generation> generation = this->generation();
  KeyIndex& index = generation->index();
  const bool full =
      index.active_bytes() >= options_.key_index_bytes * options_.flush_permille / 1000 ||
      generation->tail_bytes() >= options_.key_index_tail_bytes * options_.flush_permille / 1000;
  // An empty table still advances the watermark, past revisions that a restore has skipped.
  if (when == Freeze::kIfFull && (!full || index.active_empty())) return;
  index.WaitForCapacity(options_.key_index_frozen_max);
  index.Freeze(generation->current());
  generation->ResetTail();
  worker_->Post(Worker::Urgency::kSoon, [this, generation] {
    if (generation->retired()) return;
    // Skipped after a failure, since the oldest table may be partly written.
    absl::Status status = background_status();
    if (status.ok()) status = WriteOldestFrozenTable(generation->index(), generation->kv());
    RecordBackgroundError(status);
    // Wakes the applier if it is blocked; it sees the error before its next Apply().
    if (!status.ok()) generation->index().MarkWriteFailed();
    PostRankRefinement(generation);
  });
}

void Store::PostRankRefinement(std::shared_ptr<Generation> generation) {
  if (generation->state().live_keys < kSpansBeforeStoredRanks * options_.count_span_keys) return;
  worker_->Post(Worker::Urgency::kWhenIdle, [this, generation = std::move(generation)]() mutable {
    if (generation->retired() || !background_status().ok()) return;
    // A failure only makes counts slower, and the engine reports damage itself.
    if (RefineRanks(generation->kv(), options_.count_span_keys).value_or(false))
      PostRankRefinement(std::move(generation));
  });
}

void Store::StartCompaction() {
  const std::shared_ptr<Generation> generation = this->generation();
  if (generation->compacted() == kNeverCompacted) return;
  generation->ReportReplaced();
  // The compactor reads only the on-disk index, so dead versions must be written there first. A needless
  // freeze would drop the hot keys that the active table lacks.
  const absl::StatusOr<Revision> watermark =
      schema::ReadMeta(generation->kv(), schema::kWatermarkRow, schema::DecodeRevision, Revision{0});
  if (!watermark.ok() || *watermark < generation->compacted()) FreezeIndex(Freeze::kAlways);
  PostCompaction(generation, Worker::Urgency::kWhenIdle);
}

void Store::PostCompaction(std::shared_ptr<Generation> generation, Worker::Urgency urgency) {
  worker_->Post(urgency, [this, generation = std::move(generation)]() mutable {
    if (generation->retired() || !background_status().ok()) return;
    using enum Compactor::NextStep;
    const absl::StatusOr<Compactor::NextStep> next = generation->compactor().Step();
    if (!next.ok()) return RecordBackgroundError(next.status());
    NotifyWaiters();
    if (*next != kNone)
      PostCompaction(std::move(generation),
                     *next == kSoon ? Worker::Urgency::kWhenIdle : Worker::Urgency::kLater);
  });
}

void Store::ReclaimSpace(Room room) {
  kept_ = room.kept;
  std::shared_ptr<Generation> generation = this->generation();
  Compactor& compactor = generation->compactor();
  const Compactor::Status status = compactor.status();
  if (status.obstacle == Compactor::Status::Obstacle::kPinned && status.dead_bytes > room.bytes)
    reader_->ReleaseIdleViews();
  if (generation->kv().files().TakeLeftoverNotice()) {
    worker_->Post(Worker::Urgency::kWhenIdle, [this, generation] {
      if (generation->retired() || !background_status().ok()) return;
      if (absl::Status removed = generation->kv().files().RemoveLeftovers(); !removed.ok())
        RecordBackgroundError(removed);
    });
  }
  if (compactor.Tick(room)) PostCompaction(std::move(generation), Worker::Urgency::kWhenIdle);
}

// On a small volume the log grows by about two tables while the applier comes to a halt. On a large one that
// would be more than the reserve.
std::uint64_t KeptForRewrites(const StoreOptions& options) {
  constexpr std::uint64_t kMostWithTheLog = 32 << 20;
  const std::uint64_t table = LargeTableBytes(options);
  return std::max(table, std::min(3 * table, kMostWithTheLog));
}

// A member that stops applying still appends a backlog to its log, and its last measurement lacks the latest
// writes. Both grow with the load, for which the unflushed bytes stand. So it first waits with a margin for a
// moment, in which the log fills and a flush ends, and then only for what it has to keep.
//
// At the floor a few writes still pass, because the member's report of its low disk may be behind them.
absl::Status Store::AwaitDiskSpace() {
  constexpr std::uint64_t kPassingBytes = 1 << 20;
  constexpr std::uint64_t kMarginPerUnflushedByte = 4;
  constexpr int kPollsWithMargin = 25;
  constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
  using enum Room::Kept;
  if (kept_.load(std::memory_order_relaxed) == kNothing) return absl::OkStatus();
  const std::shared_ptr<Generation> generation = this->generation();
  const std::uint64_t unflushed = generation->kv().unflushed_bytes();
  const auto fits = [&](int polls) {
    const Room::Kept kept = kept_;
    const std::uint64_t margin = polls < kPollsWithMargin ? kMarginPerUnflushedByte * unflushed : 0;
    return kept == kNothing ||
           generation->kv().files().spare_bytes() > margin + (kept == kFloor ? 0 : KeptForRewrites(options_));
  };
  if (fits(0) || (kept_ == kFloor && unflushed < kPassingBytes)) return absl::OkStatus();
  const auto is_cancelled = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !cancel_status_.ok(); };
  for (int polls = 0; !fits(polls); polls = std::min(polls + 1, kPollsWithMargin)) {
    {
      const absl::MutexLock lock(&mu_);
      if (mu_.AwaitWithTimeout(absl::Condition(&is_cancelled), kPollInterval)) {
        if (generation->kv().files().spare_bytes() > 0) break;
        return absl::ResourceExhaustedError("the disk has no space for further entries");
      }
    }
    if (polls > 0) continue;
    CAIRN_PROBE("applier_waits_for_disk_space");
    FreezeIndex(Freeze::kAlways);
    StartFlush();
  }
  return absl::OkStatus();
}

void Store::StartFlush() {
  worker_->Post(Worker::Urgency::kSoon, [this, generation = generation()] {
    if (generation->retired()) return;
    const absl::Status status = Flush(*generation);
    RecordBackgroundError(status);
    if (status.ok()) DiscardIncoming(flushed().index);
  });
}

void Store::DiscardIncoming(raft::Index applied) {
  {
    absl::MutexLock lock(&mu_);
    if (!receiving_.expired()) return;
    discarding_ = true;
  }
  store_directory_.DiscardIncoming(
      [applied](std::string_view position) { return IsBehind(position, applied); });
  absl::MutexLock lock(&mu_);
  discarding_ = false;
}

// Advances the flushed index, up to which the replica may delete the log. The index is read before the flush
// and reported after it, because the applier continues meanwhile and its later entries may be in memory only.
// Reporting one of those would lose it in a crash. The flush of a generation that a snapshot has replaced
// says nothing about the present one.
absl::Status Store::Flush(Generation& generation) {
  const raft::EntryId applied = generation.state().applied;  // Published, so the flush covers it.
  CAIRN_RETURN_IF_ERROR(generation.kv().FlushAll());
  absl::MutexLock lock(&mu_);
  if (generation_.get() == &generation && applied.index > flushed_.index) flushed_ = applied;
  return absl::OkStatus();
}

raft::EntryId Store::flushed() const {
  absl::MutexLock lock(&mu_);
  return flushed_;
}

void Store::WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done) {
  std::shared_ptr<Generation> generation = this->generation();
  const auto is_over = [revision](Generation& current) {
    current.compactor().Await(revision);  // Each time, because a snapshot may have replaced the generation.
    return revision <= current.compactor().status().reclaimed;
  };
  AddWaiter({.is_over = is_over, .done = std::move(done)});
  PostCompaction(std::move(generation), Worker::Urgency::kWhenIdle);
}

void Store::AddWaiter(Waiter waiter) {
  absl::Status status;
  {
    absl::MutexLock lock(&mu_);
    if (!waiter.is_over(*generation_)) {
      if (cancel_status_.ok()) return waiters_.push_back(std::move(waiter));
      status = cancel_status_;
    }
  }
  waiter.done(status);
}

absl::Status Store::Defragment() {
  const std::shared_ptr<Generation> generation = this->generation();
  // Includes the memtables in the compaction.
  const absl::Status flushed = Flush(*generation);
  RecordBackgroundError(flushed);
  CAIRN_RETURN_IF_ERROR(flushed);
  Compactor& compactor = generation->compactor();
  const std::uint64_t request = compactor.RequestAll();
  absl::Notification ended;
  AddWaiter({.is_over =
                 [&](Generation& current) {
                   return &current != generation.get() || compactor.status().served >= request;
                 },
             .done = [&ended](const absl::Status& /*cancelled*/) { ended.Notify(); }});
  PostCompaction(generation, Worker::Urgency::kWhenIdle);
  ended.WaitForNotification();
  const Compactor::Status::Obstacle obstacle = compactor.status().obstacle;
  if (obstacle == Compactor::Status::Obstacle::kLacksSpace)
    return absl::ResourceExhaustedError("the disk has no space to rewrite a table");
  CAIRN_RETURN_IF_ERROR(background_status());
  // While tables are pinned, merging them would only take more space.
  if (obstacle != Compactor::Status::Obstacle::kPinned)
    CAIRN_RETURN_IF_ERROR(generation->kv().CompactAll(stop_defragmenting_));
  // Operators take a successful defragmentation as proof that all data is readable, also what it did not
  // rewrite.
  for (const std::string& table : generation->kv().Tables()) {
    absl::Status status = stop_defragmenting_ ? absl::OkStatus() : generation->kv().CheckTable(table);
    if (absl::IsDataLoss(status) && options_.on_damage) options_.on_damage(status);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

void Store::CancelWaiters(const absl::Status& error) {
  CAIRN_ASSERT(!error.ok(), "waiters cancelled without an error");
  stop_defragmenting_.store(true);
  std::vector<Waiter> ready;
  {
    absl::MutexLock lock(&mu_);
    cancel_status_.Update(error);
    ready.swap(waiters_);
  }
  for (Waiter& waiter : ready) waiter.done(error);
}

void Store::NotifyWaiters() {
  std::vector<Waiter> ready;
  {
    absl::MutexLock lock(&mu_);
    const auto waits = std::stable_partition(
        waiters_.begin(), waiters_.end(),
        [&current = *generation_](const Waiter& waiter) { return waiter.is_over(current); });
    ready.assign(std::make_move_iterator(waiters_.begin()), std::make_move_iterator(waits));
    waiters_.erase(waiters_.begin(), waits);
  }
  for (Waiter& waiter : ready) waiter.done(absl::OkStatus());
}

void Store::RecordBackgroundError(const absl::Status& status) {
  if (status.ok()) return;
  {
    absl::MutexLock lock(&mu_);
    background_status_.Update(status);
  }
  // Compaction cannot proceed after a failed step or write-behind.
  CancelWaiters(status);
}

absl::Status Store::background_status() const {
  absl::MutexLock lock(&mu_);
  return background_status_;
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> Store::OpenSnapshot() {
  return MakeSnapshotSource(store_directory_, generation());
}

absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> Store::ReceiveSnapshot(const raft::SnapshotMeta& meta,
                                                                           std::string_view manifest) {
  const std::shared_ptr<const void> held = std::make_shared<const int>();
  {
    const auto not_discarding = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !discarding_; };
    absl::MutexLock lock(&mu_);
    mu_.Await(absl::Condition(&not_discarding));
    receiving_ = held;
  }
  return MakeSnapshotSink(store_directory_, options_, meta, manifest, held);
}

absl::Status Store::Install(std::unique_ptr<raft::SnapshotSink> sink) {
  CAIRN_RETURN_IF_ERROR(store_directory_.MarkUnconfirmedCopy());
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<Generation> fresh, MakeCurrent(std::move(sink)));
  const std::shared_ptr<Generation> old = generation();
  SetGeneration(std::move(fresh));
  old->Retire();
  NotifyWaiters();
  FreezeIndex(Freeze::kIfFull);
  StartCompaction();
  PostRankRefinement(generation());
  return absl::OkStatus();
}

absl::Status Store::Close() {
  worker_->Stop();
  CancelWaiters(absl::CancelledError("the store was closed"));
  const std::shared_ptr<Generation> generation = this->generation();
  generation->ReportReplaced();
  CAIRN_RETURN_IF_ERROR(generation->compactor().Save(generation->state()));
  CAIRN_RETURN_IF_ERROR(Flush(*generation));
  return background_status();
}

}  // namespace cairn::kv
