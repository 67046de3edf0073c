#pragma once

#include <absl/status/status.h>

#include "raft/base/types.h"
#include "raft/core/core_state.h"

// The leader's side of leadership transfer (thesis 3.10).
namespace cairn::raft {

// As Core::TransferLeadership().
absl::Status StartTransfer(CoreState& state, NodeId to, int extra_ticks);

// Sends TimeoutNow if `peer` is the transfer's target and has caught up. Called on each reply, since an
// earlier TimeoutNow may have been lost.
void ContinueTransfer(CoreState& state, NodeId peer);

}  // namespace cairn::raft
