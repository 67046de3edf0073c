#pragma once

#include <chrono>
#include <functional>

namespace cairn::raft {

// Work that has its own thread, but that another thread may run while that one sleeps.
class TurnRunner {
 public:
  // Runs the pending work, unless another thread already does. Does not block.
  virtual void MaybeTakeTurn() = 0;

 protected:
  ~TurnRunner() = default;
};

// Runs one round of an event loop on another thread than its own, and waits at most so long for events.
using StandIn = std::function<void(std::chrono::milliseconds max_wait)>;

// Work that is usually shorter than a wake-up of its own thread, but may block.
class BlockingWork {
 public:
  // If the work takes long, its own thread calls `stand_in` meanwhile. Those calls end before this one does.
  virtual void RunInline(const StandIn& stand_in) = 0;

 protected:
  ~BlockingWork() = default;
};

// Runs replica turns on the current thread, because a wake-up costs more than most turns
// (docs/internals/raft.md). While it exists, this thread's additions to an inbox schedule a turn for
// TakeTurn() instead of waking the replica thread. If that is delayed, the replica thread does the work at
// its next tick.
//
// At most one per thread, on the stack. A scheduled TurnRunner must outlive it.
class InlineExecutor {
 public:
  // Only an executor with a `stand_in` accepts blocking work.
  explicit InlineExecutor(StandIn stand_in = nullptr);
  ~InlineExecutor();  // Calls TakeTurn() and RunBlockingWork().
  InlineExecutor(const InlineExecutor&) = delete;
  InlineExecutor& operator=(const InlineExecutor&) = delete;

  // Schedules `runner` on this thread's executor. On false, the caller must wake the runner's own thread.
  [[nodiscard]] static bool TrySchedule(TurnRunner& runner);
  // The same for the work that a turn on this thread produces. On true, RunBlockingWork() will run it.
  [[nodiscard]] static bool TrySchedule(BlockingWork& work);
  [[nodiscard]] static bool ExistsOnThisThread();

  [[nodiscard]] bool has_scheduled_turn() const { return scheduled_ != nullptr; }
  // Runs the scheduled turn, if any. REQUIRES: no lock is held, since a turn calls ports and callbacks.
  void TakeTurn();
  // Runs the scheduled blocking work, if any, and the turn that follows from it. REQUIRES: the loop is
  // between two rounds, and calls this before it waits.
  void RunBlockingWork();

 private:
  const StandIn stand_in_;
  TurnRunner* scheduled_ = nullptr;
  BlockingWork* blocking_ = nullptr;
  bool in_turn_ = false;
  bool in_blocking_work_ = false;
};

}  // namespace cairn::raft
