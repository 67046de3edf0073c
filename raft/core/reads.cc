#include "raft/core/reads.h"

#include <optional>

#include "raft/base/assert.h"
#include "raft/core/quorum.h"
#include "raft/core/replication.h"

namespace cairn::raft {
namespace {

// `index` is empty for an unconfirmed read.
void Respond(CoreState& state, const PendingRead& read, std::optional<Index> index) {
  const bool confirmed = index.has_value();
  const Index at = index.value_or(Index{});
  if (!read.from) {
    return state.outbox.CompleteRead({.token = read.token, .confirmed = confirmed, .index = at});
  }
  state.outbox.SendNow(*read.from, state.term,
                       ReadIndexReply{.token = read.token, .confirmed = confirmed, .index = at});
}

void Reject(CoreState& state, const PendingRead& read) { Respond(state, read, std::nullopt); }

void EnqueueRead(CoreState& state, Leader& leader, const PendingRead& read) {
  if (!leader.reads.Add(read)) return Reject(state, read);
  leader.flush_due = true;
}

// A follower's request shows that it was in our term after its reads began, as a heartbeat response would. If
// the two of us are a majority, no later leader can have committed anything before those reads.
bool ConfirmedByRequest(const CoreState& state, NodeId from) {
  if (!HasCommittedInOwnTerm(state)) return false;
  return QuorumAgrees(state.config(), [&](NodeId id) { return id == state.self() || id == from; });
}

}  // namespace

void RequestReadIndex(CoreState& state, ReadToken token) {
  const PendingRead read{.from = std::nullopt, .token = token};
  if (Leader* leader = state.as_leader()) return EnqueueRead(state, *leader, read);
  if (!state.known_leader() || !state.forwarded_reads.Add(token)) Reject(state, read);
}

void HandleReadIndexRequest(CoreState& state, NodeId from, const ReadIndexRequest& request) {
  const PendingRead read{.from = from, .token = request.token};
  Leader* const leader = state.as_leader();
  if (leader == nullptr) return Reject(state, read);
  if (ConfirmedByRequest(state, from)) return Respond(state, read, state.log.commit());
  EnqueueRead(state, *leader, read);
}

void HandleReadIndexReply(CoreState& state, const ReadIndexReply& reply) {
  for (const ReadToken token : state.forwarded_reads.Finish(reply.token)) {
    Respond(state, {.from = std::nullopt, .token = token},
            reply.confirmed ? std::optional(reply.index) : std::nullopt);
  }
}

void FailReads(CoreState& state) {
  if (Leader* leader = state.as_leader()) {
    for (const PendingRead& read : leader->reads.TakeAll()) Reject(state, read);
  }
  for (const ReadToken token : state.forwarded_reads.TakeAll()) {
    Reject(state, {.from = std::nullopt, .token = token});
  }
}

void StartReadRound(CoreState& state) {
  if (Leader* leader = state.as_leader()) {
    // The commit index may be stale until an entry of the current term commits (Raft §8).
    if (!HasCommittedInOwnTerm(state) || !leader->reads.StartRound(state.log.commit())) return;
    SendHeartbeats(state, HeartbeatScope::kVoters);
    return ConfirmReads(state);  // A sole voter is its own quorum.
  }
  if (!state.known_leader()) return;
  if (const auto batch = state.forwarded_reads.StartBatch()) {
    state.outbox.SendNow(*state.known_leader(), state.term, ReadIndexRequest{.token = *batch});
  }
}

// Gives the reads of a round their read index, which is the commit index at the round's start. A leader that
// is cut off does not know that it has a successor, and its commit index may lack acknowledged writes. So a
// quorum must respond, in this term, to a heartbeat that was sent after the reads arrived: then no later
// leader had been elected when they arrived. A response to an earlier round does not prove that. No clock is
// involved, so a paused process cannot serve a stale read.
void ConfirmReads(CoreState& state) {
  CAIRN_ASSERT(state.as_leader() != nullptr, "confirming reads without leading term {}", state.term);
  Leader& leader = *state.as_leader();
  if (!leader.reads.round_in_flight()) return;
  const std::uint64_t round = QuorumReached(state.config(), [&](NodeId id) {
    return (id == state.self() ? leader.reads.round() : leader.peers.at(id).confirmed_round).value();
  });
  CAIRN_ASSERT(ReadRound{round} <= leader.reads.round(), "confirmed={} sent={}", round, leader.reads.round());
  const ReadQueue::Confirmed confirmed = leader.reads.Confirm(ReadRound{round});
  for (const PendingRead& read : confirmed.reads) Respond(state, read, confirmed.index);
  if (leader.reads.waiting()) leader.flush_due = true;
}

void RetryForwardedReads(CoreState& state) {
  const auto batch = state.forwarded_reads.Tick(state.options.heartbeat_ticks);
  if (!batch) return;
  CAIRN_ASSERT(state.known_leader().has_value(), "forwarded reads without a leader: term={}", state.term);
  state.outbox.SendNow(*state.known_leader(), state.term, ReadIndexRequest{.token = *batch});
}

}  // namespace cairn::raft
