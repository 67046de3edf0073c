#include "raft/replica/runtime/apply_worker.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// Batch limits, so that readers see progress and the store's write batches stay small.
constexpr std::size_t kMaxBatchItems = 4096;
constexpr std::size_t kMaxBatchBytes = 4 << 20;

// A larger batch takes so long that a wake-up adds little, and the network thread has more to do meanwhile.
constexpr std::size_t kMaxInlineItems = 32;
constexpr std::size_t kMaxInlineBytes = 64 << 10;
// After a longer batch, such as one that read the disk, the next is not applied inline.
constexpr std::chrono::milliseconds kQuickBatch{1};
constexpr std::chrono::milliseconds kStandInWait{2};

std::size_t SizeOf(const std::vector<ApplyItem>& items) {
  std::size_t size = 0;
  for (const ApplyItem& item : items) size += item.entry.payload.size();
  return size;
}

void FailStopped(std::vector<ApplyItem>& items) {
  for (ApplyItem& item : items) {
    if (item.done) item.Respond(MakeRaftError(RaftError::kStopped, "this member has failed"));
  }
}

}  // namespace

ApplyWorker::~ApplyWorker() { Stop().IgnoreError(); }

void ApplyWorker::Start(ReplicaEvents& events) {
  CAIRN_ASSERT(events_ == nullptr, "started twice");
  events_ = &events;
  thread_ = Thread("cairn-apply", [this] { Loop(); });
}

absl::Status ApplyWorker::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
    arrived_.Signal();
  }
  thread_.Stop();
  return failure_;
}

void ApplyWorker::Apply(std::vector<ApplyItem> items) {
  if (items.empty()) return;
  metrics_.timeline.Record(EntryTimeline::kCommitted, items.front().entry.id.index,
                           items.back().entry.id.index, std::chrono::steady_clock::now());
  if (!TryScheduleInline(items)) Add(std::move(items));
}

bool ApplyWorker::TryScheduleInline(std::vector<ApplyItem>& items) {
  const auto is_command = [](const ApplyItem& item) { return item.entry.kind == EntryKind::kCommand; };
  if (items.size() > kMaxInlineItems || SizeOf(items) > kMaxInlineBytes ||
      !std::ranges::all_of(items, is_command))
    return false;
  const absl::MutexLock lock(&mutex_);
  if (!asleep_ || stopping_ || !last_batch_was_quick_ || !InlineExecutor::TrySchedule(*this)) return false;
  CAIRN_ASSERT(waiting_.empty() && !inline_, "the applier sleeps with {} tasks", waiting_.size());
  asleep_ = false;
  ticks_needed_ = 2;  // Not one, or a steady load would wake the replica thread after each tick.
  inline_ = InlineApply{.items = std::move(items)};
  return true;
}

void ApplyWorker::RunInline(const StandIn& stand_in) {
  std::vector<Task> tasks;
  {
    const absl::MutexLock lock(&mutex_);
    tasks.emplace_back(std::move(inline_->items));
    inline_->stand_in = &stand_in;
    inline_->began = std::chrono::steady_clock::now();
    if (stopping_) arrived_.Signal();
  }
  RunOrAbandon(tasks);
  const absl::MutexLock lock(&mutex_);
  inline_->stand_in = nullptr;
  while (inline_->standing_in) stood_in_.Wait(&mutex_);
  inline_.reset();
  asleep_ = waiting_.empty() && !stopping_;
  if (!asleep_) arrived_.Signal();
}

void ApplyWorker::Tick() {
  const absl::MutexLock lock(&mutex_);
  if (!inline_ && ticks_needed_ > 0) --ticks_needed_;
  if (!inline_ || inline_->stand_in == nullptr) return;
  if (std::chrono::steady_clock::now() - inline_->began < kQuickBatch) return;
  if (!std::exchange(inline_->overdue, true)) arrived_.Signal();
}

void ApplyWorker::Install(std::unique_ptr<SnapshotSink> sink) { Add(std::move(sink)); }

void ApplyWorker::Discard(std::unique_ptr<SnapshotSink> sink) { Add(DiscardTask{.sink = std::move(sink)}); }

void ApplyWorker::StartFlush() { Add(FlushTask{}); }

void ApplyWorker::Add(Task task) {
  const absl::MutexLock lock(&mutex_);
  waiting_.push_back(std::move(task));
  if (std::exchange(asleep_, false)) arrived_.Signal();
}

void ApplyWorker::Loop() {
  std::vector<Task> tasks;
  while (Take(tasks)) RunOrAbandon(tasks);
}

bool ApplyWorker::Take(std::vector<Task>& tasks) {
  const absl::MutexLock lock(&mutex_);
  while (inline_ || (waiting_.empty() && !stopping_)) {
    // A replica that has stopped no longer ticks.
    if (inline_ && inline_->stand_in != nullptr && (inline_->overdue || stopping_)) {
      StandInOnce();
      continue;
    }
    asleep_ = !inline_;
    arrived_.Wait(&mutex_);
  }
  asleep_ = false;
  tasks.swap(waiting_);
  return !tasks.empty();
}

void ApplyWorker::StandInOnce() {
  const StandIn& stand_in = *inline_->stand_in;
  inline_->standing_in = true;
  mutex_.Unlock();
  stand_in(kStandInWait);
  mutex_.Lock();
  inline_->standing_in = false;
  stood_in_.Signal();
}

void ApplyWorker::RunOrAbandon(std::vector<Task>& tasks) {
  if (failure_.ok()) {
    failure_ = Annotate(RunTasks(tasks), "applying");
    if (!failure_.ok()) events_->OnFatal(failure_);
  }
  // A no-op unless applying failed. The thread then keeps running, so that later requests do not hang.
  Abandon(tasks);
  tasks.clear();
}

absl::Status ApplyWorker::RunTasks(std::vector<Task>& tasks) {
  std::vector<ApplyItem> batch;
  std::size_t bytes = 0;
  const auto apply_batch = [&]() -> absl::Status {
    if (batch.empty()) return absl::OkStatus();
    absl::Status status = ApplyBatch(batch);
    FailStopped(batch);  // A no-op unless applying failed.
    batch.clear();
    bytes = 0;
    return status;
  };
  for (Task& task : tasks) {
    if (auto* items = std::get_if<std::vector<ApplyItem>>(&task)) {
      const std::size_t more = SizeOf(*items);
      if (batch.size() + items->size() > kMaxBatchItems || bytes + more > kMaxBatchBytes) {
        CAIRN_RETURN_IF_ERROR(apply_batch());
      }
      bytes += more;
      if (batch.empty()) {
        batch = std::exchange(*items, {});
      } else {
        std::move(items->begin(), items->end(), std::back_inserter(batch));
        items->clear();
      }
      continue;
    }
    CAIRN_RETURN_IF_ERROR(apply_batch());
    if (auto* sink = std::get_if<std::unique_ptr<SnapshotSink>>(&task)) {
      SnapshotMeta meta = (*sink)->meta();
      CAIRN_RETURN_IF_ERROR(Annotate(machine_.Install(std::move(*sink)), "installing a snapshot"));
      events_->OnInstalled(std::move(meta));
    } else if (auto* discard = std::get_if<DiscardTask>(&task)) {
      discard->sink.reset();
    } else {
      machine_.StartFlush();
    }
  }
  return apply_batch();
}

absl::Status ApplyWorker::ApplyBatch(std::vector<ApplyItem>& items) {
  const Index first = items.front().entry.id.index;
  const Index last = items.back().entry.id.index;
  const auto start = std::chrono::steady_clock::now();
  metrics_.timeline.Record(EntryTimeline::kApplying, first, last, start);
  CAIRN_RETURN_IF_ERROR(machine_.Apply(items));
  const auto end = std::chrono::steady_clock::now();
  metrics_.apply_batch.Add(end - start);
  last_batch_was_quick_ = end - start < kQuickBatch;
  metrics_.timeline.Record(EntryTimeline::kApplied, first, last, end);
  events_->OnApplied(last);
  return absl::OkStatus();
}

void ApplyWorker::Abandon(std::vector<Task>& tasks) {
  for (Task& task : tasks) {
    if (auto* items = std::get_if<std::vector<ApplyItem>>(&task)) FailStopped(*items);
  }
}

}  // namespace cairn::raft
