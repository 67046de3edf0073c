#include "kv/api/backend/start_gate.h"

#include <utility>

#include "kv/model/errors.h"

namespace cairn::kv::api {

void StartGate::Hold(Call call, Clock::duration leaderless) {
  if (leaderless >= call.leaderless_limit) return call.resume(call.if_leaderless);
  if (call.fails_over && catches_up_ && !is_open()) return call.resume(errors::CatchingUp());
  absl::ReleasableMutexLock lock(&mu_);
  if (is_open() || stopped_) {
    lock.Release();
    return call.resume(is_open() ? absl::OkStatus() : call.at_deadline);
  }
  held_.push_back(std::move(call));
  lock.Release();
  MaybeConfirm();
}

void StartGate::Tick(Clock::time_point now, Clock::duration leaderless) {
  if (is_open()) return;
  for (Call& call : TakeHeld()) {
    const bool ends = now >= call.deadline || (call.cancelled != nullptr && *call.cancelled);
    ends ? call.resume(call.at_deadline) : Hold(std::move(call), leaderless);
  }
  MaybeConfirm();
}

void StartGate::Stop() {
  {
    const absl::MutexLock lock(&mu_);
    stopped_ = true;
  }
  for (Call& call : TakeHeld()) call.resume(call.at_deadline);
}

void StartGate::MaybeConfirm() {
  {
    const absl::MutexLock lock(&mu_);
    if (stopped_ || is_open() || std::exchange(confirming_, true)) return;
  }
  confirm_([self = shared_from_this()](const absl::Status& status) { self->OnConfirmed(status); });
}

void StartGate::OnConfirmed(const absl::Status& status) {
  {
    const absl::MutexLock lock(&mu_);
    confirming_ = false;
    if (!status.ok()) return;  // The next tick asks again.
    open_.store(true, std::memory_order_release);
  }
  for (Call& call : TakeHeld()) call.resume(absl::OkStatus());
}

std::vector<StartGate::Call> StartGate::TakeHeld() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(held_, {});
}

}  // namespace cairn::kv::api
