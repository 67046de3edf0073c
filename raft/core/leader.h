#pragma once

#include "raft/core/core_state.h"
#include "raft/core/message.h"

// The leader's handling of replies and ticks: commitment (Raft §5.3, §5.4.2) and check-quorum (thesis 6.2).
namespace cairn::raft {

// Commits what a majority has stored, and does what follows from it. REQUIRES: leader; may not lead
// afterwards.
void AdvanceCommit(CoreState& state);

void HandleAppendReply(CoreState& state, NodeId from, const AppendReply& reply);

void HandleHeartbeatReply(CoreState& state, NodeId from, const HeartbeatReply& reply);

// One tick of a leader: heartbeats, the quorum check, the end of a transfer that does not come off.
void TickLeader(CoreState& state);

}  // namespace cairn::raft
