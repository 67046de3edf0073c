#include "raft/replica/runtime/inline_executor.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {
namespace {

// Thread-local, because an argument would have to pass through gRPC's completions and the transport.
thread_local InlineExecutor* t_executor = nullptr;

}  // namespace

InlineExecutor::InlineExecutor() {
  CAIRN_ASSERT(t_executor == nullptr, "this thread already has an inline executor");
  t_executor = this;
}

InlineExecutor::~InlineExecutor() {
  TakeTurn();
  t_executor = nullptr;
}

bool InlineExecutor::TrySchedule(TurnRunner& runner) {
  InlineExecutor* const self = t_executor;
  if (self == nullptr || self->in_turn_) return false;
  if (self->scheduled_ == nullptr) self->scheduled_ = &runner;
  return self->scheduled_ == &runner;
}

void InlineExecutor::TakeTurn() {
  if (scheduled_ == nullptr) return;
  in_turn_ = true;
  std::exchange(scheduled_, nullptr)->MaybeTakeTurn();
  in_turn_ = false;
}

}  // namespace cairn::raft
