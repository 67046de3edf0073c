#include "raft/replica/runtime/log_worker.h"

#include <chrono>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// Group size limit. Larger writes add latency and save nothing.
constexpr std::size_t kMaxGroupBytes = 8 << 20;

// Idle time before each step of SegmentedLog::PrepareSpares(). Long enough that a sequential client does not
// hit a step between every two writes.
constexpr std::chrono::milliseconds kIdlePause{20};
// Idle time before the commit index is synced. Until then the next batch is likely to record it.
constexpr std::chrono::milliseconds kCommitSyncPause{1200};
// Under continuous load, one step runs per this many bytes written.
constexpr std::size_t kPrepareEveryBytes = 1 << 20;
// One extra spare is deleted after each interval in which fewer bytes were written.
constexpr std::chrono::seconds kTrimInterval{1};
constexpr std::size_t kBytesToKeepSpares = 4 << 20;

std::size_t SizeOf(const LogWrite& write) {
  std::size_t size = 0;
  for (const Entry& entry : write.entries) size += entry.payload.size();
  return size;
}

void RecordWrite(EntryTimeline& timeline, EntryTimeline::Stage stage, const LogWrite& write,
                 EntryTimeline::Time time) {
  if (write.entries.empty()) return;
  timeline.Record(stage, write.entries.front().id.index, write.entries.back().id.index, time);
}

}  // namespace

LogWorker::LogWorker(std::unique_ptr<SegmentedLog> log, ReplicaMetrics& metrics)
    : log_(std::move(log)), metrics_(metrics) {}

LogWorker::~LogWorker() { Stop().IgnoreError(); }

void LogWorker::Start(ReplicaEvents& events) {
  CAIRN_ASSERT(events_ == nullptr, "started twice");
  events_ = &events;
  thread_ = Thread("cairn-log", [this] { Loop(); });
}

absl::Status LogWorker::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    arrived_.notify_one();
  }
  thread_.Stop();
  return failure_;
}

void LogWorker::Write(LogWrite write) {
  RecordWrite(metrics_.timeline, EntryTimeline::kAppended, write, std::chrono::steady_clock::now());
  Add(std::move(write));
}

void LogWorker::Reset(EntryId base, WriteNumber number) { Add(ResetTask{.base = base, .number = number}); }

void LogWorker::ReleaseUpTo(Index index) { Add(ReleaseTask{.index = index}); }

// Under load this wakes nobody: the next write or idle step picks it up.
void LogWorker::SetCommitted(EntryId id) {
  const std::lock_guard lock(mutex_);
  committed_ = id;
  if (std::exchange(idle_steps_done_, false)) arrived_.notify_one();
}

void LogWorker::Add(Task task) {
  std::unique_lock lock(mutex_);
  waiting_.push_back(std::move(task));
  const bool asleep = std::exchange(asleep_, false);
  lock.unlock();  // Otherwise the woken thread would block on the mutex.
  if (asleep) arrived_.notify_one();
}

void LogWorker::Loop() {
  const files::ScopedNeed need(files::Need::kVital);
  std::vector<Task> tasks;
  while (true) {
    const Wake wake = Take(tasks);
    if (wake == Wake::kStop) {
      log_->MarkSynced().IgnoreError();  // All writes are durable even without the sync marker.
      return;
    }
    absl::Status status = wake == Wake::kTasks ? RunTasks(tasks) : RunIdleStep();
    tasks.clear();
    if (status.ok()) status = MaybeTrimSpares();
    if (!status.ok()) {
      // The disk's contents are unknown after an error, so nothing more may be written or acknowledged.
      failure_ = Annotate(status, "writing the log");
      events_->OnFatal(failure_);
      return;
    }
  }
}

LogWorker::Wake LogWorker::Take(std::vector<Task>& tasks) {
  std::unique_lock lock(mutex_);
  bool idle = false;
  while (waiting_.empty() && !stopping_ && !idle) {
    asleep_ = true;
    if (idle_work_ != IdleWork::kSteps && committed_ == passed_commit_) {
      idle_steps_done_ = true;
      if (idle_work_ == IdleWork::kNone) {
        arrived_.wait(lock);
      } else {
        idle = arrived_.wait_until(lock, last_write_ + kCommitSyncPause) == std::cv_status::timeout;
      }
      idle_steps_done_ = false;
    } else {
      idle = arrived_.wait_for(lock, kIdlePause) == std::cv_status::timeout;
    }
    asleep_ = false;
  }
  passed_commit_ = committed_;
  log_->SetCommitted(committed_);
  if (waiting_.empty()) return stopping_ ? Wake::kStop : Wake::kIdle;
  idle_work_ = IdleWork::kSteps;
  tasks.swap(waiting_);
  return Wake::kTasks;
}

absl::Status LogWorker::RunIdleStep() {
  const std::uint64_t before = log_->bytes_on_disk();
  CAIRN_RETURN_IF_ERROR(Prepare());
  const bool syncs = std::chrono::steady_clock::now() - last_write_ >= kCommitSyncPause;
  idle_work_ = syncs ? IdleWork::kNone : IdleWork::kCommitSync;
  if (log_->bytes_on_disk() > before) idle_work_ = IdleWork::kSteps;  // A spare may be unfinished.
  return syncs ? log_->SyncCommitted() : absl::OkStatus();
}

absl::Status LogWorker::MaybeTrimSpares() {
  if (log_->has_extra_spares()) idle_work_ = IdleWork::kSteps;  // An idle log returns here too.
  const auto now = std::chrono::steady_clock::now();
  if (now < next_trim_) return absl::OkStatus();
  next_trim_ = now + kTrimInterval;
  CAIRN_RETURN_IF_ERROR(log_->TrimExtraSpares(std::exchange(written_since_trim_, 0) >= kBytesToKeepSpares));
  metrics_.log_bytes_on_disk.store(log_->bytes_on_disk(), std::memory_order_relaxed);
  return absl::OkStatus();
}

absl::Status LogWorker::Prepare() {
  written_since_prepared_ = 0;
  CAIRN_RETURN_IF_ERROR(log_->PrepareSpares());
  metrics_.log_bytes_on_disk.store(log_->bytes_on_disk(), std::memory_order_relaxed);
  return absl::OkStatus();
}

absl::Status LogWorker::RunTasks(std::vector<Task>& tasks) {
  std::vector<LogWrite> group;
  std::size_t group_bytes = 0;
  const auto write_group = [&] {
    absl::Status status = group.empty() ? absl::OkStatus() : WriteGroup(group, group_bytes);
    group.clear();
    group_bytes = 0;
    return status;
  };
  for (Task& task : tasks) {
    if (auto* write = std::get_if<LogWrite>(&task)) {
      group_bytes += SizeOf(*write);
      group.push_back(std::move(*write));
      if (group_bytes >= kMaxGroupBytes) CAIRN_RETURN_IF_ERROR(write_group());
      continue;
    }
    CAIRN_RETURN_IF_ERROR(write_group());
    if (const auto* reset = std::get_if<ResetTask>(&task)) {
      CAIRN_RETURN_IF_ERROR(log_->Reset(reset->base));
      events_->OnLogPersisted(reset->number);
    } else {
      CAIRN_RETURN_IF_ERROR(log_->ReleaseUpTo(std::get<ReleaseTask>(task).index));
    }
  }
  CAIRN_RETURN_IF_ERROR(write_group());
  metrics_.log_bytes_on_disk.store(log_->bytes_on_disk(), std::memory_order_relaxed);
  return absl::OkStatus();
}

absl::Status LogWorker::WriteGroup(std::span<const LogWrite> group, std::size_t bytes) {
  const auto start = std::chrono::steady_clock::now();
  CAIRN_RETURN_IF_ERROR(log_->Write(group));
  const auto end = std::chrono::steady_clock::now();
  last_write_ = end;
  slow_writes_ = end - start < std::chrono::milliseconds(1) ? 0 : slow_writes_ + 1;
  metrics_.log_write.Add(end - start);
  for (const LogWrite& write : group) {
    RecordWrite(metrics_.timeline, EntryTimeline::kSyncing, write, start);
    RecordWrite(metrics_.timeline, EntryTimeline::kSynced, write, end);
  }
  metrics_.log_bytes_written.fetch_add(bytes, std::memory_order_relaxed);
  events_->OnLogPersisted(group.back().number);
  written_since_trim_ += bytes;
  written_since_prepared_ += bytes;
  return written_since_prepared_ >= kPrepareEveryBytes ? Prepare() : absl::OkStatus();
}

}  // namespace cairn::raft
