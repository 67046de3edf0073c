#include "raft/core/replication.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

void SendAppendsTo(CoreState& state, NodeId to, Progress& peer) {
  const LogView& log = state.log;
  while (peer.CanSend()) {
    const bool behind = peer.next() <= log.last().index;
    if (!behind && !peer.NeedsEmptyAppend(log.commit())) return;
    const Index previous = Previous(peer.next());
    const std::optional<Term> previous_term = log.TermAt(previous);
    if (!previous_term) {
      CAIRN_PROBE("peer_needs_snapshot");
      peer.OnSnapshotNeeded();
      return state.outbox.RequestSnapshot(to);
    }
    std::span<const Entry> entries;
    if (behind && !peer.RepeatsLargeProbe()) {
      entries = log.From(peer.next(), state.options.max_append_entries, state.options.max_append_bytes);
    }
    std::size_t bytes = 0;
    for (const Entry& entry : entries) bytes += entry.payload.size();
    state.outbox.SendNow(to, state.term,
                         AppendRequest{.previous = {.term = *previous_term, .index = previous},
                                       .entries = {entries.begin(), entries.end()},
                                       .commit = log.commit()});
    peer.OnSent(entries.size(), bytes, log.commit());
  }
}

}  // namespace

ProposeResult ProposeEntries(CoreState& state, std::span<Proposal> proposals, ClusterTime now) {
  ProposeResult result;
  Leader* leader = state.as_leader();
  if (leader == nullptr) {
    result.rejection = ProposeRejection::kNotLeader;
    return result;
  }
  if (leader->transfer) {
    // New entries would delay the leadership transfer (thesis 3.10).
    result.rejection = ProposeRejection::kTransferring;
    return result;
  }
  for (Proposal& proposal : proposals) {
    const std::size_t bytes = proposal.payload.size();
    // The limit never rejects the first uncommitted proposal, or an empty one.
    if (bytes > 0 && leader->uncommitted_bytes > 0 &&
        leader->uncommitted_bytes + bytes > state.options.max_uncommitted_bytes) {
      result.rejection = ProposeRejection::kOverloaded;
      break;
    }
    AppendAsLeader(state, EntryKind::kCommand, proposal.id, std::move(proposal.payload), now);
    ++result.accepted;
  }
  return result;
}

void AppendAsLeader(CoreState& state, EntryKind kind, ProposalId id, Payload payload, ClusterTime now) {
  Leader& leader = *state.as_leader();
  leader.uncommitted_bytes += payload.size();
  leader.flush_due = true;
  state.AppendEntry({.id = {.term = state.term, .index = Next(state.log.last().index)},
                     .kind = kind,
                     .time = std::max(now, state.log.last_time()),
                     .proposal = id,
                     .payload = std::move(payload)});
  if (kind == EntryKind::kMembership) SyncPeersWithConfig(state);
}

void SyncPeersWithConfig(CoreState& state) {
  Leader& leader = *state.as_leader();
  std::erase_if(leader.peers, [&](const auto& peer) { return !state.config().Contains(peer.first); });
  for (const NodeId id : state.config().All()) {
    if (id == state.self()) continue;
    leader.peers.try_emplace(id, Next(state.log.last().index), state.options);
  }
  if (leader.transfer && !state.config().IsVoter(leader.transfer->to)) leader.transfer.reset();
  leader.flush_due = true;
}

bool HasCommittedInOwnTerm(const CoreState& state) {
  return state.log.TermAt(state.log.commit()) == state.term;
}

void SendAppends(CoreState& state) {
  for (auto& [id, peer] : state.as_leader()->peers) SendAppendsTo(state, id, peer);
}

void SendHeartbeats(CoreState& state, HeartbeatScope scope) {
  Leader& leader = *state.as_leader();
  for (auto& [id, peer] : leader.peers) {
    if (scope == HeartbeatScope::kVoters && !state.config().IsVoter(id)) continue;
    if (scope == HeartbeatScope::kAllPeers) peer.OnHeartbeatSent();
    state.outbox.SendNow(id, state.term,
                         HeartbeatRequest{// Beyond its match index, the peer's log may differ.
                                          .commit = std::min(state.log.commit(), peer.match()),
                                          .round = leader.reads.round()});
  }
}

}  // namespace cairn::raft
