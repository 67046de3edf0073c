#pragma once

#include <optional>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

// The follower's side of the log (Raft §5.3). Both REQUIRE that the sender leads the current term and that
// the message is well formed.
namespace cairn::raft {

// Follows `leader` (if known) in `term`. Whatever the role before had promised to answer is answered.
// REQUIRES: term >= state.term.
void BecomeFollower(CoreState& state, Term term, std::optional<NodeId> leader);

// A message that only the leader of the current term sends came from `from`. False if that cannot be, and the
// message is to be ignored.
[[nodiscard]] bool HearFromLeader(CoreState& state, NodeId from);

void ForgetLeader(CoreState& state);

// REQUIRES, for both: the sender leads the current term, and the message is well formed.
void HandleAppendRequest(CoreState& state, NodeId from, AppendRequest request);
void HandleHeartbeatRequest(CoreState& state, NodeId from, const HeartbeatRequest& request);

// Tells the leader that everything up to `match` agrees with its log and is (then) durable here.
void AcknowledgeUpTo(CoreState& state, NodeId leader, Index match);

// Tells `to` that its term is over.
void AnswerOldTerm(CoreState& state, NodeId to);

}  // namespace cairn::raft
