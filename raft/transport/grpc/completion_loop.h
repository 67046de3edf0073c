#pragma once

#include <absl/functional/any_invocable.h>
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
#include <thread>
#include <utility>
#include <vector>

#include "raft/transport/grpc/completion_tag.h"

namespace cairn::raft {

// Where the operations of several streams complete, with a thread for posted tasks and timers. All of these
// take turns, so what only they touch needs no lock.
//
// Every operation in flight belongs to somebody who has called Hold(); Stop() waits for all of them to let go
// before it closes the queue, since gRPC aborts if an operation is begun on a closed one.
//
// All threads that wait at queues do the I/O of the whole process between them, whoever it is for, and each
// wakes the next one for it (gRPC 1.51, ev_epoll1_linux.cc): a second one makes every request dearer. So the
// thread waits at its own queue only while it has to, and leaves its operations to somebody else's if there
// is one.
class CompletionLoop {
 public:
  using Task = absl::AnyInvocable<void()>;
  using Clock = std::chrono::steady_clock;
  using Timer = std::pair<Clock::time_point, std::uint64_t>;

  // At most 15 characters: what the thread is called.
  explicit CompletionLoop(std::string name);
  ~CompletionLoop();
  CompletionLoop(const CompletionLoop&) = delete;
  CompletionLoop& operator=(const CompletionLoop&) = delete;

  // Whether a server tells of new calls at `queue`. `busy`: another queue, which takes the operations instead
  // and whose thread calls Complete() of every CompletionTag, until Stop(). New calls are then looked for
  // from time to time, and timers may be a few milliseconds late.
  enum class Arrivals : bool { kNo, kYes };
  void Start(std::unique_ptr<grpc::CompletionQueue> queue, Arrivals arrivals,
             grpc::CompletionQueue* busy = nullptr);

  // Waits until nobody holds the loop and what was posted has run, and joins the thread. Whoever holds it has
  // been told to let go before. Timers that are left are dropped. Idempotent.
  void Stop();

  // Runs `task` in a turn of the loop's thread, after Start(). Any thread; after Stop() the task is dropped.
  void Post(Task task);

  // For an operation that completes: it is its turn as long as the lock is held. Not reentrant.
  [[nodiscard]] std::unique_lock<std::mutex> TakeTurn() { return std::unique_lock(turn_); }

  // In a turn only; so is the task of a timer.
  Timer After(std::chrono::milliseconds delay, Task task);
  void Cancel(Timer timer) { timers_.erase(timer); }

  // Any thread.
  void Hold();
  void Release();
  // Something is under way that the thread has to wait for at the queue. Any thread.
  void BeginIo();
  void EndIo();

  // Where operations belong. REQUIRES: started.
  [[nodiscard]] grpc::CompletionQueue* queue() const { return busy_ == nullptr ? queue_.get() : busy_; }

 private:
  // The alarm that wakes the thread for posted tasks.
  struct Wake final : CompletionTag {
    explicit Wake(CompletionLoop& owner) : loop(owner) {}
    void Complete(bool ok) override;
    CompletionLoop& loop;
  };

  void Run();
  // Waits without gRPC until there is a reason not to; false: there is one already.
  bool Rest();
  [[nodiscard]] bool MayRest() const;  // REQUIRES: mutex_ is held.
  // Completes one operation; not GOT_EVENT: none came in time, or none will.
  grpc::CompletionQueue::NextStatus CompleteNext(gpr_timespec deadline);
  void RunTasks();
  void RunDueTimers();
  // Of the timers; max() if there is none.
  Clock::time_point NextTimer();
  gpr_timespec NextDeadline();
  void WakeUp();  // REQUIRES: mutex_ is held.

  const std::string name_;
  std::unique_ptr<grpc::CompletionQueue> queue_;
  grpc::CompletionQueue* busy_ = nullptr;
  Arrivals arrivals_ = Arrivals::kNo;
  std::thread thread_;

  std::mutex turn_;  // Taken before mutex_.
  std::map<Timer, Task> timers_;
  std::uint64_t timers_made_ = 0;

  // Not absl::Mutex: the time-outs of its conditions go by the wall clock, which may be set back.
  std::mutex mutex_;  // Guards all that follows.
  std::condition_variable changed_;
  std::vector<Task> tasks_;
  int holds_ = 0;
  int io_ = 0;
  bool running_ = false;  // Between Start() and the closing of the queue.
  bool awake_ = false;    // The alarm is set and has not been seen.
  bool resting_ = false;  // The thread is in Rest().
  Wake wake_{*this};
  grpc::Alarm alarm_;
};

}  // namespace cairn::raft
