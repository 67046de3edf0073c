#pragma once

#include <optional>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

// The follower role: stepping down (Raft §5.1), and handling appends and heartbeats (Raft §5.3).
namespace cairn::raft {

// Becomes a follower in `term`, and fails all pending reads. REQUIRES: term >= state.term.
void BecomeFollower(CoreState& state, Term term, std::optional<NodeId> leader);

// Records `from` as the leader of the current term, and restarts the election timer. Returns false if the
// term has another leader; the caller must then ignore the message.
[[nodiscard]] bool AcceptLeader(CoreState& state, NodeId from);

void ForgetLeader(CoreState& state);

// REQUIRES, for both: the sender leads the current term, and the message is well formed.
void HandleAppendRequest(CoreState& state, NodeId from, AppendRequest request);
void HandleHeartbeatRequest(CoreState& state, NodeId from, const HeartbeatRequest& request);

// Acknowledges the entries up to `match` once they are durable.
void AcknowledgeUpTo(CoreState& state, NodeId leader, Index match);

// Sends the current term to the leader of an older one, which makes it step down.
void RejectStaleLeader(CoreState& state, NodeId to);

}  // namespace cairn::raft
