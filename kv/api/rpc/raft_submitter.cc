#include "kv/api/rpc/raft_submitter.h"

#include <algorithm>

namespace cairn::kv::api {

Awaitable RaftSubmitter::Propose(Payload command) {
  in_flight_ = command;
  call_.progress.proposed = true;
  call_.progress.index.reset();
  if (call_.progress.resumed) call_.progress.submitted = trace::Clock::now();
  batch_.Propose(call_.flow, std::move(command),
                 [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
                   Payload submitted = std::exchange(in_flight_, {});
                   if (!ShouldRetry(result.status())) return OnApplied(std::move(result));
                   call_.backend.leader_wait.Propose(RetryLimit(), call_.flow, std::move(submitted),
                                                     [this](auto later) { OnApplied(std::move(later)); });
                 });
  // An applied write cannot be undone, and a client whose deadline has just passed may still get the result.
  return waiter_.Wait().IgnoreCancellation();
}

void RaftSubmitter::OnApplied(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
  if (!result.ok()) return waiter_.Wake(result.status());
  if (*result != nullptr) call_.progress.index = (*result)->log_index;
  waiter_.Wake(absl::OkStatus(), std::unique_ptr<KvResult>(static_cast<KvResult*>(result->release())));
}

Awaitable RaftSubmitter::ReadBarrier() {
  if (Upstream* const upstream = call_.backend.deps.follow.upstream;
      upstream != nullptr && HandlingOf(call_.method, MemberPhase::kFollowing) != Handling::kBoth) {
    call_.backend.leader_wait.Retry(
        RetryLimit(), [upstream](raft::ReadDone done) { upstream->LocalBarrier(std::move(done)); },
        raft::ReadDone([this](absl::Status status) { OnConfirmed(std::move(status)); }));
    return waiter_.Wait();
  }
  batch_.ReadBarrier([this](absl::Status status) {
    if (!ShouldRetry(status)) return OnConfirmed(std::move(status));
    call_.backend.leader_wait.ReadBarrier(RetryLimit(),
                                          [this](absl::Status later) { OnConfirmed(std::move(later)); });
  });
  return waiter_.Wait();
}

void RaftSubmitter::OnConfirmed(absl::Status status) {
  call_.progress.confirmed = trace::Clock::now();
  call_.progress.resumed.reset();
  waiter_.Wake(std::move(status));
}

bool RaftSubmitter::ShouldRetry(const absl::Status& status) const {
  return (LeaderWait::IsNoLeader(status) && !call_.metadata.require_leader) || LeaderWait::IsOverload(status);
}

LeaderWait::Limit RaftSubmitter::RetryLimit() const {
  const auto timeout = call_.backend.options.leader_timeout;
  return {.deadline = std::min(call_.deadline, call_.began + timeout),
          .wait = !call_.metadata.require_leader,
          .cancelled = &call_.cancelled,
          .overload_deadline = std::min(call_.deadline, std::chrono::steady_clock::now() + timeout)};
}

}  // namespace cairn::kv::api
