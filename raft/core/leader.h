#pragma once

#include "raft/core/core_state.h"
#include "raft/core/message.h"

// The leader's handling of replies and ticks: commitment (Raft §5.3, §5.4.2) and check-quorum (thesis 6.2).
namespace cairn::raft {

// Commits the entries that are durable on a quorum. May step down. REQUIRES: leader.
void AdvanceCommit(CoreState& state);

void HandleAppendReply(CoreState& state, NodeId from, const AppendReply& reply);

void HandleHeartbeatReply(CoreState& state, NodeId from, const HeartbeatReply& reply);

// Advances the timers of heartbeats, check-quorum and leadership transfer by one tick.
void TickLeader(CoreState& state);

}  // namespace cairn::raft
