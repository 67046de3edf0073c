#include "raft/replica/runtime/inline_executor.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {
namespace {

// Thread-local, because an argument would have to pass through gRPC's completions and the transport.
thread_local InlineExecutor* t_executor = nullptr;

}  // namespace

InlineExecutor::InlineExecutor(StandIn stand_in) : stand_in_(std::move(stand_in)) {
  CAIRN_ASSERT(t_executor == nullptr, "this thread already has an inline executor");
  t_executor = this;
}

InlineExecutor::~InlineExecutor() {
  TakeTurn();
  RunBlockingWork();
  t_executor = nullptr;
}

bool InlineExecutor::TrySchedule(TurnRunner& runner) {
  InlineExecutor* const self = t_executor;
  if (self == nullptr || self->in_turn_) return false;
  if (self->scheduled_ == nullptr) self->scheduled_ = &runner;
  return self->scheduled_ == &runner;
}

bool InlineExecutor::TrySchedule(BlockingWork& work) {
  InlineExecutor* const self = t_executor;
  if (self == nullptr || !self->stand_in_ || !self->in_turn_) return false;
  // One piece of work in each round, so that the loop gets back to its sockets.
  if (self->blocking_ != nullptr || self->in_blocking_work_) return false;
  self->blocking_ = &work;
  return true;
}

bool InlineExecutor::ExistsOnThisThread() { return t_executor != nullptr; }

void InlineExecutor::RunBlockingWork() {
  if (blocking_ == nullptr) return;
  in_blocking_work_ = true;
  std::exchange(blocking_, nullptr)->RunInline(stand_in_);
  TakeTurn();
  in_blocking_work_ = false;
}

void InlineExecutor::TakeTurn() {
  if (scheduled_ == nullptr) return;
  in_turn_ = true;
  std::exchange(scheduled_, nullptr)->MaybeTakeTurn();
  in_turn_ = false;
}

}  // namespace cairn::raft
