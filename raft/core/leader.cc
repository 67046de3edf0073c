#include "raft/core/leader.h"

#include <algorithm>
#include <utility>

#include "raft/base/probe.h"
#include "raft/core/follower.h"
#include "raft/core/membership.h"
#include "raft/core/quorum.h"
#include "raft/core/reads.h"
#include "raft/core/replication.h"
#include "raft/core/transfer.h"

namespace cairn::raft {
namespace {

Index QuorumMatch(const CoreState& state) {
  const Leader& leader = *state.as_leader();
  return Index{QuorumReached(state.config(), [&](NodeId id) {
    // The leader counts only its durable entries (thesis 10.2.1), and only while it is a voter.
    return (id == state.self() ? state.writes.durable() : leader.peers.at(id).match()).value();
  })};
}

// The highest index at which the peer's log can match, given the hint in its rejection.
Index HighestPossibleMatch(const LogView& log, const EntryId& hint) {
  // Terms below the base are unknown. Probing there triggers a snapshot.
  if (hint.index < log.base().index) return hint.index;
  return log.LastAtOrBelow(hint.index, hint.term).index;
}

// A leader without a quorum resigns, so that its clients move on. But a peer that the transport has just lost
// is usually restarting, and if the quorum needs that peer, resigning would add an election to the restart.
// So the peer is excused for a while, or until it responds. The excuse commits nothing and confirms no read.
void CheckQuorum(CoreState& state) {
  Leader& leader = *state.as_leader();
  const bool quorum_active = QuorumAgrees(state.config(), [&](NodeId id) {
    return id == state.self() || leader.peers.at(id).recently_active ||
           leader.peers.at(id).reconnect_ticks > 0;
  });
  if (state.options.check_quorum && !quorum_active) {
    CAIRN_PROBE("check_quorum_stepped_down");
    return BecomeFollower(state, state.term, std::nullopt);
  }
  for (auto& [id, peer] : leader.peers) {
    // A transfer to an inactive peer counts as failed, even if the transport reports nothing.
    if (!peer.recently_active) peer.OnSnapshotFailed();
    peer.active_before = std::exchange(peer.recently_active, false);
  }
}

}  // namespace

// The commit rule. The commit index moves to the highest entry of the current term that is durable on a
// quorum. Every later leader needs a vote from that quorum, so it has the entry and all before it. Counting a
// copy that is not yet synced, or a learner's, would let a power loss or an election take back a write that a
// client saw succeed.
//
// This is a loop because committing a joint configuration appends the final one, whose quorum may already
// have further entries. Committing its own removal makes the leader step down, which ends the loop.
void AdvanceCommit(CoreState& state) {
  while (Leader* leader = state.as_leader()) {
    const Index quorum_match = QuorumMatch(state);
    if (quorum_match <= state.log.commit()) return;
    // Raft §5.4.2, Figure 8: entries of earlier terms are never committed by counting replicas. A leader of a
    // later term may still overwrite them; they commit when the first entry of our own term does.
    if (state.log.TermAt(quorum_match) != state.term) return;
    for (Index index = Next(state.log.commit()); index <= quorum_match; index = Next(index)) {
      leader->uncommitted_bytes -= state.log.At(index).payload.size();
    }
    state.log.Commit(quorum_match);
    leader->flush_due = true;
    ActOnCommittedConfig(state);
  }
}

void HandleAppendReply(CoreState& state, NodeId from, const AppendReply& reply) {
  Leader* leader = state.as_leader();
  if (leader == nullptr) return;
  const auto peer = leader->peers.find(from);
  // A correct peer cannot acknowledge entries that were never sent.
  if (peer == leader->peers.end() || reply.match > state.log.last().index) return;
  peer->second.recently_active = true;
  peer->second.reconnect_ticks = 0;
  leader->flush_due = true;
  if (!reply.accepted) {
    peer->second.OnRejected(reply.rejected, HighestPossibleMatch(state.log, reply.hint));
    return;
  }
  if (!peer->second.OnAccepted(reply.match, state.log.base().index)) return;
  AdvanceCommit(state);
  ContinueTransfer(state, from);
}

void HandleHeartbeatReply(CoreState& state, NodeId from, const HeartbeatReply& reply) {
  Leader* leader = state.as_leader();
  if (leader == nullptr) return;
  const auto peer = leader->peers.find(from);
  if (peer == leader->peers.end() || reply.round > leader->reads.round()) return;
  peer->second.recently_active = true;
  peer->second.reconnect_ticks = 0;
  peer->second.OnHeartbeatReply(state.log.last().index);
  peer->second.confirmed_round = std::max(peer->second.confirmed_round, reply.round);
  leader->flush_due = true;
  ConfirmReads(state);
  ContinueTransfer(state, from);
}

void TickLeader(CoreState& state) {
  Leader& leader = *state.as_leader();
  if (leader.transfer && --leader.transfer->ticks <= 0) {
    CAIRN_PROBE("transfer_timed_out");
    leader.transfer.reset();
  }
  for (auto& [id, peer] : leader.peers) peer.reconnect_ticks = std::max(peer.reconnect_ticks - 1, 0);
  if (++leader.quorum_ticks >= state.options.election_ticks) {
    leader.quorum_ticks = 0;
    CheckQuorum(state);
    if (state.as_leader() == nullptr) return;
  }
  if (++leader.ticks_since_heartbeat < state.options.heartbeat_ticks) return;
  leader.ticks_since_heartbeat = 0;
  SendHeartbeats(state, HeartbeatScope::kAllPeers);
}

}  // namespace cairn::raft
