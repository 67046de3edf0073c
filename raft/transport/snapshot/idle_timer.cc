#include "raft/transport/snapshot/idle_timer.h"

#include <utility>

namespace cairn::raft {
namespace {

constexpr int kChecksPerTimeout = 2;

}  // namespace

void IdleTimer::Start(std::chrono::milliseconds limit, CompletionLoop::Task on_idle) {
  Stop();
  check_interval_ = limit / kChecksPerTimeout;
  on_idle_ = std::move(on_idle);
  active_ = true;
  idle_checks_ = 0;
  ScheduleCheck();
}

void IdleTimer::Stop() {
  if (timer_) loop_.Cancel(*std::exchange(timer_, std::nullopt));
  on_idle_ = nullptr;
}

void IdleTimer::ScheduleCheck() {
  timer_ = loop_.After(check_interval_, [this] { Check(); });
}

void IdleTimer::Check() {
  timer_.reset();
  idle_checks_ = std::exchange(active_, false) ? 0 : idle_checks_ + 1;
  if (idle_checks_ < kChecksPerTimeout) return ScheduleCheck();
  std::exchange(on_idle_, nullptr)();
}

}  // namespace cairn::raft
