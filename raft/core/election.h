#pragma once

#include <cstdint>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

// Leader election (Raft §5.2, §5.4.1): Follower -> PreCandidate -> Candidate -> Leader. There are five
// additions to the paper; "thesis" is Ongaro's dissertation.
//
// - Pre-vote (thesis 9.6). A member first asks whether it would win the next term. This changes no term and
//   no vote, so a member that cannot win does not depose a leader.
// - Check-quorum (thesis 6.2). A leader without contact to a majority steps down (leader.cc). In return,
//   members with a live leader reject candidates (Raft §6).
// - Early pre-vote. If the stream to the leader breaks and an immediate reconnect fails, the leader's process
//   is probably dead. Followers then start a pre-vote without waiting for the election timeout.
// - Leadership transfer (thesis 3.10). The leader sends TimeoutNow, and the receiver starts an election.
// - Slow disks. An election waits for the candidate's sync and then for a voter's, which may take many
//   timeouts. A member's timer stands still while its term or vote is being written, and it grants no
//   pre-vote then. A candidate tells nobody its term before that, so the old leader serves on and each voter
//   needs one sync. A candidate counts votes until it enters another term. Each failed election doubles its
//   timeout.
//
// Disk writes are asynchronous. Where the paper persists state before responding, this code calls
// Outbox::SendAfterSync().
namespace cairn::raft {

enum class CampaignReason : std::uint8_t {
  kTimeout,       // The election timeout expired.
  kBrokenStream,  // An early pre-vote.
  kTransfer,      // TimeoutNow: skips the pre-vote, and voters disregard their live leader.
};

// Starts a pre-vote or an election, unless this member is not eligible.
void Campaign(CoreState& state, CampaignReason reason);

void HandleVoteRequest(CoreState& state, NodeId from, Term term, const VoteRequest& request);
void HandleVoteReply(CoreState& state, NodeId from, Term term, const VoteReply& reply);

// Whether this member is a candidate whose term is not yet durable.
bool HidesTerm(const CoreState& state);

// Counts a candidate's own vote if it is among the writes up to `write`, which are now durable.
void CountDurableSelfVote(CoreState& state, WriteNumber write);

// Advances the timers, retries forwarded reads and campaigns when due. REQUIRES: not leader.
void TickElection(CoreState& state);

// Schedules an early pre-vote if `peer` is the leader. See Core::StreamBroken().
void HandleBrokenStream(CoreState& state, NodeId peer);

// Starts the election of a leadership transfer.
void HandleTimeoutNow(CoreState& state);

}  // namespace cairn::raft
