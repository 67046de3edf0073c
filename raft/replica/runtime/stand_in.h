#pragma once

namespace cairn::raft {

// Work that has its own thread, but that another thread may run while that one sleeps.
class Turns {
 public:
  // Runs the pending work, unless another thread already does. Does not block.
  virtual void MaybeTakeTurn() = 0;

 protected:
  ~Turns() = default;
};

// Runs replica turns on the current thread, because a wake-up costs more than most turns (ADR 15). While it
// exists, this thread's additions to an inbox schedule a turn for TakeTurn() instead of waking the replica
// thread. If that is delayed, the replica thread does the work at its next tick.
//
// At most one per thread, on the stack. A scheduled TurnRunner must outlive it.
class StandIn {
 public:
  StandIn();
  ~StandIn();  // Calls TakeTurn().
  StandIn(const StandIn&) = delete;
  StandIn& operator=(const StandIn&) = delete;

  // Schedules `runner` on this thread's executor. On false, the caller must wake the runner's own thread.
  [[nodiscard]] static bool Owe(Turns& turns);

  [[nodiscard]] bool owes() const { return owed_ != nullptr; }
  // Runs the scheduled turn, if any. REQUIRES: no lock is held, since a turn calls ports and callbacks.
  void TakeTurn();

 private:
  Turns* owed_ = nullptr;
  bool in_turn_ = false;
};

}  // namespace cairn::raft
