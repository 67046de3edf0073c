#include "raft/transport/grpc/completion_loop.h"

#include <grpc/grpc.h>
#include <grpc/support/time.h>

#include <algorithm>
#include <optional>

#include "raft/base/assert.h"
#include "raft/replica/runtime/inline_executor.h"

namespace cairn::raft {
namespace {

// The replica takes its turn once the queue is empty, or after this many events.
constexpr int kEventsBeforeTurn = 64;

thread_local const CompletionLoop* t_running_loop = nullptr;

// gRPC tears itself down after its last user, which can take ten seconds if its backup poller is asleep. This
// reference is never released.
void KeepGrpcUp() {
  static std::once_flag once;
  std::call_once(once, &grpc_init);
}

}  // namespace

CompletionLoop::CompletionLoop(std::string name) : name_(std::move(name)) {}

CompletionLoop::~CompletionLoop() { Stop(); }

void CompletionLoop::Start(Kind kind, Task after_poll) {
  KeepGrpcUp();
  queue_ = std::make_unique<grpc::CompletionQueue>();
  after_poll_ = std::move(after_poll);
  kind_ = kind;
  {
    const std::lock_guard lock(mutex_);
    running_ = true;
    if (!tasks_.empty()) WakeUp();
  }
  thread_ = Thread(name_, [this] { Run(); });
}

void CompletionLoop::Stop() {
  if (!thread_.started()) return;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return holds_ == 0; });
    running_ = false;
    changed_.notify_all();
  }
  queue_->Shutdown();
  thread_.Stop();
  timers_.clear();
}

void CompletionLoop::Post(Task task) {
  const std::lock_guard lock(mutex_);
  if (queue_ != nullptr && !running_) return;
  tasks_.push_back(std::move(task));
  ++holds_;  // Held until the task has run, since it may start operations.
  if (running_) WakeUp();
}

bool CompletionLoop::StartInline(CompletionTag* tag, absl::FunctionRef<void()> start) {
  void* completed = nullptr;
  bool ok = false;
  if (queue_->DoThenAsyncNext(start, &completed, &ok, gpr_time_0(GPR_CLOCK_MONOTONIC)) !=
      grpc::CompletionQueue::GOT_EVENT)
    return false;
  if (completed == tag && ok) return true;
  const std::lock_guard lock(mutex_);
  if (completed == static_cast<CompletionTag*>(&wake_)) {
    alarm_pending_ = false;
  } else {
    returned_.emplace_back(static_cast<CompletionTag*>(completed), ok);
  }
  WakeUp();
  return false;
}

void CompletionLoop::WakeUp() {
  if (parked_) return changed_.notify_all();
  if (alarm_pending_) return;
  alarm_pending_ = true;
  alarm_.Set(queue_.get(), gpr_time_0(GPR_CLOCK_MONOTONIC), static_cast<CompletionTag*>(&wake_));
}

void CompletionLoop::Wake::Complete(bool /*ok*/) {
  {
    const std::lock_guard lock(loop.mutex_);
    loop.alarm_pending_ = false;
  }
  loop.RunTasks();
}

void CompletionLoop::RunTasks() {
  std::vector<Task> tasks;
  std::vector<std::pair<CompletionTag*, bool>> completions;
  {
    const std::lock_guard lock(mutex_);
    tasks.swap(tasks_);
    completions.swap(returned_);
  }
  for (const auto& [tag, ok] : completions) tag->Complete(ok);
  for (Task& task : tasks) {
    {
      const auto turn = TakeTurn();
      std::exchange(task, nullptr)();
    }
    Release();
  }
}

CompletionLoop::Timer CompletionLoop::After(std::chrono::milliseconds delay, Task task) {
  const Timer timer{Clock::now() + delay, ++timers_made_};
  timers_.emplace(timer, std::move(task));
  // The loop's own thread looks at the timers before it waits.
  if (timer.first < waits_until_ && t_running_loop != this) {
    waits_until_ = timer.first;
    Post([] {});
  }
  return timer;
}

void CompletionLoop::RunDueTimers() {
  const auto turn = TakeTurn();
  while (!timers_.empty() && timers_.begin()->first.first <= Clock::now()) {
    Task task = std::move(timers_.begin()->second);
    timers_.erase(timers_.begin());
    task();
  }
}

void CompletionLoop::RunAfterReplicaTurn() {
  if (after_replica_turn_.empty()) return;
  const auto turn = TakeTurn();
  for (Task& task : std::exchange(after_replica_turn_, {})) task();
}

CompletionLoop::Clock::time_point CompletionLoop::NextTimer() {
  const auto turn = TakeTurn();
  waits_until_ = timers_.empty() ? Clock::time_point::max() : timers_.begin()->first.first;
  return waits_until_;
}

gpr_timespec CompletionLoop::NextDeadline() {
  const Clock::time_point next = NextTimer();
  if (next == Clock::time_point::max()) return gpr_inf_future(GPR_CLOCK_MONOTONIC);
  const auto wait = std::chrono::duration_cast<std::chrono::microseconds>(next - Clock::now());
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_micros(std::max<std::int64_t>(wait.count(), 0), GPR_TIMESPAN));
}

void CompletionLoop::Hold() {
  const std::lock_guard lock(mutex_);
  ++holds_;
}

void CompletionLoop::Release() {
  const std::lock_guard lock(mutex_);
  --holds_;
  CAIRN_ASSERT(holds_ >= 0, "holds={}", holds_);
  if (holds_ == 0) changed_.notify_all();
}

void CompletionLoop::BeginIo() {
  const std::lock_guard lock(mutex_);
  ++io_;
  if (parked_) changed_.notify_all();
}

void CompletionLoop::EndIo() {
  const std::lock_guard lock(mutex_);
  --io_;
  CAIRN_ASSERT(io_ >= 0, "io={}", io_);
}

bool CompletionLoop::MayPark() const {
  if (!running_ || alarm_pending_) return false;
  return io_ == 0;
}

bool CompletionLoop::Park() {
  if (kind_ == Kind::kPeerStreams) return false;
  const Clock::time_point until = NextTimer();
  std::unique_lock lock(mutex_);
  if (!MayPark()) return false;
  parked_ = true;
  const auto has_work = [this] { return !MayPark() || !tasks_.empty(); };
  if (until == Clock::time_point::max()) {
    changed_.wait(lock, has_work);
  } else {
    changed_.wait_until(lock, until, has_work);
  }
  parked_ = false;
  return true;
}

grpc::CompletionQueue::NextStatus CompletionLoop::CompleteNext(gpr_timespec deadline) {
  void* tag = nullptr;
  bool ok = false;
  const auto next = queue_->AsyncNext(&tag, &ok, deadline);
  if (next == grpc::CompletionQueue::GOT_EVENT) static_cast<CompletionTag*>(tag)->Complete(ok);
  return next;
}

void CompletionLoop::Run() {
  t_running_loop = this;
  std::optional<InlineExecutor> executor;
  if (kind_ == Kind::kPeerStreams) {
    executor.emplace([this](std::chrono::milliseconds max_wait) {
      CompleteNext(
          gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(max_wait.count(), GPR_TIMESPAN)));
      RunDueTimers();
      RunAfterReplicaTurn();
    });
  }
  int events = 0;
  bool draining = false;  // Handling events that arrived while parked.
  while (true) {
    if (!draining && Park()) {
      draining = true;
      RunTasks();
    }
    const bool has_turn = executor && executor->has_scheduled_turn();
    const auto next = CompleteNext(draining || has_turn ? gpr_time_0(GPR_CLOCK_MONOTONIC) : NextDeadline());
    if (next == grpc::CompletionQueue::SHUTDOWN) return;
    draining = draining && next == grpc::CompletionQueue::GOT_EVENT;
    RunDueTimers();
    if (has_turn && (next == grpc::CompletionQueue::TIMEOUT || ++events == kEventsBeforeTurn)) {
      events = 0;
      executor->TakeTurn();
    }
    if (!executor || !executor->has_scheduled_turn()) RunAfterReplicaTurn();
    if (executor) executor->RunBlockingWork();
    if (after_poll_) after_poll_();
  }
}

}  // namespace cairn::raft
