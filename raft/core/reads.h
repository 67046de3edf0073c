#pragma once

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

// ReadIndex: linearizable reads without a log entry (Raft §8, thesis 6.4). Every token gets one result.
namespace cairn::raft {

void RequestReadIndex(CoreState& state, ReadToken token);
void HandleReadIndexRequest(CoreState& state, NodeId from, const ReadIndexRequest& request);
void HandleReadIndexReply(CoreState& state, const ReadIndexReply& reply);

// Completes all pending reads as unconfirmed. Called when the role or the leader changes.
void FailReads(CoreState& state);

// If reads are waiting, a leader starts the next round and a follower forwards the next batch.
void StartReadRound(CoreState& state);

// Leader: completes the round in flight if a quorum has confirmed it.
void ConfirmReads(CoreState& state);

// Follower, on each tick: resends a batch whose reply is overdue.
void RetryForwardedReads(CoreState& state);

}  // namespace cairn::raft
