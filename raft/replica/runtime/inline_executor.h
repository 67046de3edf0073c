#pragma once

namespace cairn::raft {

// Work that has its own thread, but that another thread may run while that one sleeps.
class TurnRunner {
 public:
  // Runs the pending work, unless another thread already does. Does not block.
  virtual void MaybeTakeTurn() = 0;

 protected:
  ~TurnRunner() = default;
};

// Runs replica turns on the current thread, because a wake-up costs more than most turns
// (docs/internals/raft.md). While it exists, this thread's additions to an inbox schedule a turn for
// TakeTurn() instead of waking the replica thread. If that is delayed, the replica thread does the work at
// its next tick.
//
// At most one per thread, on the stack. A scheduled TurnRunner must outlive it.
class InlineExecutor {
 public:
  InlineExecutor();
  ~InlineExecutor();  // Calls TakeTurn().
  InlineExecutor(const InlineExecutor&) = delete;
  InlineExecutor& operator=(const InlineExecutor&) = delete;

  // Schedules `runner` on this thread's executor. On false, the caller must wake the runner's own thread.
  [[nodiscard]] static bool TrySchedule(TurnRunner& runner);

  [[nodiscard]] bool has_scheduled_turn() const { return scheduled_ != nullptr; }
  // Runs the scheduled turn, if any. REQUIRES: no lock is held, since a turn calls ports and callbacks.
  void TakeTurn();

 private:
  TurnRunner* scheduled_ = nullptr;
  bool in_turn_ = false;
};

}  // namespace cairn::raft
