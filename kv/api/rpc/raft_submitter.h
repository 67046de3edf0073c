#pragma once

#include "kv/api/rpc/call_waiter.h"
#include "kv/api/rpc/raft_batcher.h"

namespace cairn::kv::api {

// Submits a unary call's proposals and read barriers to Raft. Those rejected for lack of a leader or for
// overload are retried through LeaderWait.
class RaftSubmitter {
 public:
  RaftSubmitter(CallState& call, CallWaiter& waiter, RaftBatcher& batch)
      : call_(call), waiter_(waiter), batch_(batch) {}

  Awaitable Propose(Payload command);
  Awaitable ReadBarrier();

 private:
  void OnApplied(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result);
  void OnConfirmed(absl::Status status);
  [[nodiscard]] bool ShouldRetry(const absl::Status& status) const;
  [[nodiscard]] LeaderWait::Limit RetryLimit() const;

  CallState& call_;
  CallWaiter& waiter_;
  RaftBatcher& batch_;
  Payload in_flight_;  // Kept for a retry.
};

}  // namespace cairn::kv::api
