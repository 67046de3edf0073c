#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <atomic>
#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/protocol/call_stream.h"
#include "kv/api/rpc/call_state.h"

namespace cairn::kv::api {

// Decides whether this member serves a unary call, and holds the call's slot among the requests in flight.
class CallAdmission {
 public:
  explicit CallAdmission(CallState& call) : call_(call) { call.backend.pending_calls.Begin(); }

  // Validates the metadata and deadline.
  absl::Status Check();
  [[nodiscard]] bool TryEnter();  // Takes a slot if one is free.
  Awaitable WaitForSlot(CallWaiter& waiter);
  Awaitable WaitForStart(CallWaiter& waiter);
  [[nodiscard]] absl::Status Recheck() const;  // The member's state may have changed during the wait.
  void CountRejection() const;                 // The queue was full.
  void Leave();                                // Ends every call, admitted or not.

 private:
  CallState& call_;
  bool has_slot_ = false;
};

// What a call gets from a member that is starting, or lacks a leader
// (docs/internals/api.md).

// Whether the call must pass the StartGate first.
inline bool WaitsForStart(const Backend& backend, const Method& method) {
  if (backend.start_gate->is_open()) return false;
  return !method.allowed_at_start && !method.allowed_in_quarantine;
}

// Rejects a call that a learner does not serve. One that waits for the start is checked after that.
inline absl::Status CheckRole(const Backend& backend, const Method& method) {
  const bool is_allowed =
      method.allowed_on_learner || (backend.IsUnlisted() && WaitsForStart(backend, method));
  return is_allowed ? absl::OkStatus() : backend.CheckVoter();
}

// Calls `resume` on any thread: with OK if the call may go on. `request` is empty for a stream.
void HoldUntilStarted(Backend& backend, const CallContext& call, std::string_view request,
                      const std::atomic<bool>& cancelled, absl::AnyInvocable<void(absl::Status)> resume);

// Clients repeat a request or a renewal elsewhere, but give up a watch or their place in a queue.
inline bool TakesNoLeaderAsFinal(const Method& method) {
  return method.waits() || method.name == "Watch" || method.name == "Observe";
}

// Whether the call has asked for a leader, and is to be told that there is none.
[[nodiscard]] bool LacksRequiredLeader(const Backend& backend, const CallContext& call);

}  // namespace cairn::kv::api
