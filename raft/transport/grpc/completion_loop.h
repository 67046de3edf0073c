#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/functional/function_ref.h>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "raft/thread/thread.h"

namespace cairn::raft {

// The tag type of every completion queue that several components share. Pass gRPC the result of
// static_cast<CompletionTag*>(). The polling thread calls Complete() once per operation.
class CompletionTag {
 public:
  virtual void Complete(bool ok) = 0;

 protected:
  ~CompletionTag() = default;
};

// An event loop for gRPC completions, posted tasks and timers. Each runs in a "turn", under one mutex, so
// state that only they use needs no other lock.
//
// The owner of an operation in flight must Hold() the loop. Stop() waits for every Release() before closing
// the queue, since gRPC aborts if an operation starts on a closed queue.
//
// All threads that poll completion queues share the process's I/O and wake each other for it (gRPC 1.51,
// ev_epoll1_linux.cc), so each extra poller slows every request. The loop therefore polls only when it must.
class CompletionLoop {
 public:
  using Task = absl::AnyInvocable<void()>;
  using Clock = std::chrono::steady_clock;
  using Timer = std::pair<Clock::time_point, std::uint64_t>;

  // `name` is the thread name, of at most 15 characters.
  explicit CompletionLoop(std::string name);
  ~CompletionLoop();
  CompletionLoop(const CompletionLoop&) = delete;
  CompletionLoop& operator=(const CompletionLoop&) = delete;

  enum class Kind : bool {
    kBackground,   // The loop's turns may block, so the completions of accepted streams are posted to it.
    kPeerStreams,  // Always polls, and runs the replica's turns for what it receives.
  };
  // `after_poll`, if set, runs on the thread outside any turn.
  void Start(Kind kind, Task after_poll = nullptr);
  [[nodiscard]] Kind kind() const { return kind_; }

  // Waits for all holds and posted tasks, joins the thread and drops remaining timers. Cancel the holders
  // first. Idempotent.
  void Stop();

  // Runs `task` in a turn of the loop's thread, after Start(). Any thread; after Stop() the task is dropped.
  void Post(Task task);

  // Runs `start`, which begins an operation with `tag` on queue(). True if that has succeeded at once: then
  // the tag is not completed, and the loop's thread is not woken. Otherwise gRPC polls once on this thread,
  // without waiting. Any thread that holds the loop.
  [[nodiscard]] bool StartInline(CompletionTag* tag, absl::FunctionRef<void()> start);

  // Starts a turn on any thread; it lasts while the lock is held. Not reentrant.
  [[nodiscard]] std::unique_lock<std::mutex> TakeTurn() { return std::unique_lock(turn_); }

  // Call only in a turn. `task` also runs in one.
  Timer After(std::chrono::milliseconds delay, Task task);
  void Cancel(Timer timer) { timers_.erase(timer); }

  // Runs `task` in a turn, once the replica has had its turn for what was received. The polling thread only.
  void AfterReplicaTurn(Task task) { after_replica_turn_.push_back(std::move(task)); }

  // Any thread.
  void Hold();
  void Release();
  // These calls bracket I/O for which the thread must poll the queue. Any thread.
  void BeginIo();
  void EndIo();

  // The queue for new operations. REQUIRES: started.
  [[nodiscard]] grpc::CompletionQueue* queue() const { return queue_.get(); }

 private:
  // The alarm that wakes the thread for posted tasks.
  struct Wake final : CompletionTag {
    explicit Wake(CompletionLoop& owner) : loop(owner) {}
    void Complete(bool ok) override;
    CompletionLoop& loop;
  };

  void Run();
  // Sleeps outside gRPC until there is work. Returns false at once if the queue must be polled.
  bool Park();
  [[nodiscard]] bool MayPark() const;  // REQUIRES: mutex_ is held.
  // Completes one operation, unless the deadline passes or the queue is shut down.
  grpc::CompletionQueue::NextStatus CompleteNext(gpr_timespec deadline);
  void RunTasks();
  void RunDueTimers();
  void RunAfterReplicaTurn();
  // The earliest timer's deadline, or max().
  Clock::time_point NextTimer();
  gpr_timespec NextDeadline();
  void WakeUp();  // REQUIRES: mutex_ is held.

  const std::string name_;
  std::unique_ptr<grpc::CompletionQueue> queue_;
  Task after_poll_;
  std::vector<Task> after_replica_turn_;  // The loop's thread, or its stand-in.
  Kind kind_ = Kind::kBackground;
  Thread thread_;

  std::mutex turn_;  // Taken before mutex_.
  std::map<Timer, Task> timers_;
  std::uint64_t timers_made_ = 0;
  Clock::time_point waits_until_;  // The thread notices an earlier timer only if it is woken.

  // Not absl::Mutex: its timed waits use the wall clock, which may be set back.
  std::mutex mutex_;  // Guards all that follows.
  std::condition_variable changed_;
  std::vector<Task> tasks_;
  std::vector<std::pair<CompletionTag*, bool>>
      returned_;  // Completions that StartInline() took from the queue.
  int holds_ = 0;
  int io_ = 0;
  bool running_ = false;        // Between Start() and the closing of the queue.
  bool alarm_pending_ = false;  // The alarm is pending.
  bool parked_ = false;         // The thread is in Park().
  Wake wake_{*this};
  grpc::Alarm alarm_;
};

}  // namespace cairn::raft
