#include "raft/replica/runtime/stand_in.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {
namespace {

// Thread-local, because an argument would have to pass through gRPC's completions and the transport.
thread_local StandIn* t_stand_in = nullptr;

}  // namespace

StandIn::StandIn() {
  CAIRN_ASSERT(t_stand_in == nullptr, "this thread already has an inline executor");
  t_stand_in = this;
}

StandIn::~StandIn() {
  TakeTurn();
  t_stand_in = nullptr;
}

bool StandIn::Owe(Turns& turns) {
  StandIn* const self = t_stand_in;
  if (self == nullptr || self->in_turn_) return false;
  if (self->owed_ == nullptr) self->owed_ = &turns;
  return self->owed_ == &turns;
}

void StandIn::TakeTurn() {
  if (owed_ == nullptr) return;
  in_turn_ = true;
  std::exchange(owed_, nullptr)->MaybeTakeTurn();
  in_turn_ = false;
}

}  // namespace cairn::raft
