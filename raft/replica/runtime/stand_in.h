#pragma once

namespace cairn::raft {

// Work that has a thread of its own, and that another thread may do while that one sleeps.
class Turns {
 public:
  // Does what waits, unless somebody is at it already. Does not block.
  virtual void MaybeTakeTurn() = 0;

 protected:
  ~Turns() = default;
};

// While this exists, what its thread hands to a replica wakes nobody: the thread owes the replica a turn
// instead, and takes it when that suits it. A wake-up costs more than most turns do (ADR 15). A turn that is
// put off for too long is taken by the replica's own thread at its next tick.
//
// On the stack of its thread, one at a time. Whatever is owed a turn must outlive it.
class StandIn {
 public:
  StandIn();
  ~StandIn();  // TakeTurn().
  StandIn(const StandIn&) = delete;
  StandIn& operator=(const StandIn&) = delete;

  // Whether the calling thread will see to `turns`; if not, the caller has to wake its thread.
  [[nodiscard]] static bool Owe(Turns& turns);

  [[nodiscard]] bool owes() const { return owed_ != nullptr; }
  // REQUIRES: the thread holds no lock: the replica calls its ports, and the callbacks of any request.
  void TakeTurn();

 private:
  Turns* owed_ = nullptr;
  bool in_turn_ = false;
};

}  // namespace cairn::raft
