#include "raft/core/election.h"

#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/core/follower.h"
#include "raft/core/leader.h"
#include "raft/core/quorum.h"
#include "raft/core/reads.h"
#include "raft/core/replication.h"

// election.h describes the additions to the Raft paper. CAIRN_PROBE only counts test coverage.
namespace cairn::raft {
namespace {

// Only voters campaign, and not while their disk hangs or a snapshot is replacing their log.
//
// A removed or demoted voter still campaigns until it knows that the change is committed (thesis 4.2.2): it
// may be the only member whose log is up to date. Its own vote does not count, and it steps down once the
// change commits.
bool MayCampaign(const CoreState& state) {
  if (state.storage_stalled) return false;
  if (state.installing) return false;
  if (state.config().IsVoter(state.self())) return true;
  // The previous configuration is always committed, because changes happen one at a time. The one at the
  // commit index may be older, because a crash can lower the commit index.
  const Index changed = state.configs.last_changed();
  return changed > state.log.commit() && state.configs.At(Previous(changed)).IsVoter(state.self());
}

// A sole voter campaigns without waiting for a timeout. It does wait while it still follows a leader that is
// being removed, so that this leader can commit the removal.
bool IsSoleVoter(const CoreState& state) {
  const Follower* follower = state.as_follower();
  const MemberConfig& config = state.config();
  return follower != nullptr && !follower->leader && !config.joint() && config.voters.size() == 1 &&
         config.voters.front() == state.self() && state.configs.last_changed() <= state.log.commit();
}

bool IsWritingHardState(const CoreState& state) { return !state.writes.IsPersisted(state.hard_state_write); }

// Null unless this member is asking for pre-votes.
PreCandidate* PreVoteOf(CoreState& state) {
  if (auto* candidate = std::get_if<Candidate>(&state.role))
    return candidate->next ? &*candidate->next : nullptr;
  return std::get_if<PreCandidate>(&state.role);
}

void EndPreVote(CoreState& state) {
  if (auto* candidate = std::get_if<Candidate>(&state.role)) return candidate->next.reset();
  BecomeFollower(state, state.term, std::nullopt);
}

template <typename Send>
void ForEachOtherVoter(const CoreState& state, Send send) {
  for (const NodeId id : state.config().All()) {
    if (id != state.self() && state.config().IsVoter(id)) send(id);
  }
}

// Whether to reject a candidate of a higher term because the leader made contact within the minimum election
// timeout (Raft §6, last paragraph). This keeps removed and rejoining members from disrupting the cluster.
bool HasLiveLeader(const CoreState& state, const VoteRequest& request) {
  if (!state.options.check_quorum || request.leadership_transfer) return false;
  if (state.as_leader() != nullptr) return true;
  const Follower* follower = state.as_follower();
  if (follower == nullptr || !follower->leader || !state.timer.within_min_timeout()) return false;
  // This member also lost its stream to the leader, so a recent heartbeat proves nothing. It supports an
  // early pre-vote, and the election that follows it.
  if (follower->leader_stream_broken && (request.broken_stream || !request.pre_vote)) {
    CAIRN_PROBE("broken_stream_voter_agrees");
    return false;
  }
  return true;
}

// Whether to abandon this member's pre-vote after granting one to `other`. Both could win and then split the
// real vote, so the one with the older log yields, or the higher ID if the logs are equal.
bool ShouldYieldTo(const CoreState& state, NodeId other, const EntryId& other_last) {
  return other_last != state.log.last() || other < state.self();
}

void BecomeLeader(CoreState& state) {
  CAIRN_ASSERT(state.vote == state.self(), "term={}", state.term);
  Leader leader(state.options.max_pending_reads);
  for (Index index = Next(state.log.commit()); index <= state.log.last().index; index = Next(index)) {
    leader.uncommitted_bytes += state.log.At(index).payload.size();
  }
  state.role = std::move(leader);
  state.backoff = 0;
  SyncPeersWithConfig(state);
  // Append a no-op: entries of earlier terms commit only through one of the current term (Raft §5.4.2, §8).
  AppendAsLeader(state, EntryKind::kEmpty, {.sequence = state.options.nonce}, {}, state.log.last_time());
  AdvanceCommit(state);
}

void StartElection(CoreState& state, CampaignReason reason) {
  BecomeFollower(state, Next(state.term), std::nullopt);
  state.vote = state.self();
  state.timer.RestartRandomized(state.rng, state.backoff);
  state.backoff = std::min(state.backoff + 1, ElectionTimer::kMaxBackoff);
  state.role = Candidate{.votes = {}, .self_vote_write = state.writes.next()};
  // Requests wait until the new term is durable. Otherwise this member could crash and campaign again in the
  // same term with a shorter log, and win with votes that were granted for the longer one.
  const VoteRequest request{.pre_vote = false,
                            .last_log = state.log.last(),
                            .leadership_transfer = reason == CampaignReason::kTransfer};
  ForEachOtherVoter(state, [&](NodeId id) { state.outbox.SendAfterSync(id, state.term, request); });
}

void StartPreVote(CoreState& state, CampaignReason reason) {
  PreCandidate pre_vote{.votes = {{state.self(), true}}};
  if (auto* candidate = std::get_if<Candidate>(&state.role)) {
    candidate->next = std::move(pre_vote);
  } else {
    BecomeFollower(state, state.term, std::nullopt);
    state.role = std::move(pre_vote);
  }
  state.timer.RestartRandomized(state.rng);
  const VoteRequest request{.pre_vote = true,
                            .last_log = state.log.last(),
                            .broken_stream = reason == CampaignReason::kBrokenStream};
  // The request carries the next term, but neither sender nor receiver enters it.
  ForEachOtherVoter(state, [&](NodeId id) { state.outbox.SendNow(id, Next(state.term), request); });
}

void TallyPreVotes(CoreState& state) {
  switch (CountVotes(state.config(), PreVoteOf(state)->votes)) {
    case VoteOutcome::kPending:
      return;
    case VoteOutcome::kWon:
      return StartElection(state, CampaignReason::kTimeout);
    case VoteOutcome::kLost:
      return EndPreVote(state);
  }
}

void TallyVotes(CoreState& state) {
  const auto& votes = std::get<Candidate>(state.role).votes;
  switch (CountVotes(state.config(), votes)) {
    case VoteOutcome::kPending:
      return;
    case VoteOutcome::kWon:
      return BecomeLeader(state);
    case VoteOutcome::kLost:
      return BecomeFollower(state, state.term, std::nullopt);
  }
}

void RejectVote(CoreState& state, NodeId to, bool pre_vote) {
  if (pre_vote && HidesTerm(state)) return;
  state.outbox.SendNow(to, state.term, VoteReply{.pre_vote = pre_vote, .granted = false});
}

void HandlePreVoteReply(CoreState& state, NodeId from, Term term, bool granted) {
  if (!granted && term > state.term) return BecomeFollower(state, term, std::nullopt);
  PreCandidate* const candidate = PreVoteOf(state);
  // Ignore stale replies. A grant carries the requested term, a rejection the voter's term.
  if (candidate == nullptr || term != (granted ? Next(state.term) : state.term)) return;
  candidate->votes.emplace(from, granted);
  TallyPreVotes(state);
}

}  // namespace

bool HidesTerm(const CoreState& state) {
  const auto* candidate = std::get_if<Candidate>(&state.role);
  return candidate != nullptr && !candidate->votes.contains(state.self());
}

void Campaign(CoreState& state, CampaignReason reason) {
  CAIRN_ASSERT(state.as_leader() == nullptr, "term={}", state.term);
  if (!MayCampaign(state)) return;
  if (!state.options.pre_vote || reason == CampaignReason::kTransfer) return StartElection(state, reason);
  StartPreVote(state, reason);
  TallyPreVotes(state);  // A sole voter has already won.
}

// Decides whether `from` gets this member's vote. Any two quorums share a voter, and both guarantees of an
// election rest on that voter. Because it votes once per term, also across a crash, a term has at most one
// leader. Because it rejects a log that is behind its own, the winner has every committed entry and cannot
// overwrite one.
//
// A pre-vote promises nothing. It changes neither term nor vote, so its reply need not wait for the disk.
void HandleVoteRequest(CoreState& state, NodeId from, Term term, const VoteRequest& request) {
  // The sender's term is stale (a pre-vote carries that term plus one). The rejection updates it.
  if (term < state.term || (request.pre_vote && term == state.term)) {
    return RejectVote(state, from, request.pre_vote);
  }
  if (term > state.term) {
    if (HasLiveLeader(state, request)) return RejectVote(state, from, request.pre_vote);
    if (!request.pre_vote) BecomeFollower(state, term, std::nullopt);
  }
  // A stalled disk could not persist the real vote, so the candidate would raise the term in vain. And a term
  // or vote that is being written belongs to an election that a new term would end.
  if (request.pre_vote && (state.storage_stalled || IsWritingHardState(state)))
    return RejectVote(state, from, request.pre_vote);
  // One vote per term (Raft §5.2), and no new one once the term has a leader. Pre-votes are not limited.
  const bool can_vote = request.pre_vote || state.vote == from || (!state.vote && !state.known_leader());
  // The election restriction (Raft §5.4.1): a candidate that lacks a committed entry gets no majority.
  const bool up_to_date = AtLeastAsUpToDate(request.last_log, state.log.last());
  if (!can_vote || !up_to_date) {
    return RejectVote(state, from, request.pre_vote);
  }
  const VoteReply granted{.pre_vote = request.pre_vote, .granted = true};
  if (request.pre_vote) {
    if (PreVoteOf(state) != nullptr && ShouldYieldTo(state, from, request.last_log)) EndPreVote(state);
    return state.outbox.SendNow(from, term, granted);
  }
  CAIRN_ASSERT(term == state.term, "voting in term {} for a candidate of term {}", state.term, term);
  state.vote = from;
  state.timer.Restart();
  // The reply waits until the vote, and the entries compared above, are durable.
  state.outbox.SendAfterSync(from, state.term, granted);
}

void HandleVoteReply(CoreState& state, NodeId from, Term term, const VoteReply& reply) {
  if (reply.pre_vote) {
    return HandlePreVoteReply(state, from, term, reply.granted);
  }
  if (term > state.term) return BecomeFollower(state, term, std::nullopt);
  auto* candidate = std::get_if<Candidate>(&state.role);
  if (candidate == nullptr || term < state.term) return;
  candidate->votes.emplace(from, reply.granted);
  TallyVotes(state);
}

void CountDurableSelfVote(CoreState& state, WriteNumber write) {
  auto* candidate = std::get_if<Candidate>(&state.role);
  if (candidate == nullptr || write < candidate->self_vote_write) return;
  if (candidate->votes.emplace(state.self(), true).second) TallyVotes(state);
}

void TickElection(CoreState& state) {
  Follower* follower = state.as_follower();
  if (follower != nullptr && follower->early_pre_vote_ticks && --*follower->early_pre_vote_ticks <= 0) {
    CAIRN_PROBE("broken_stream_pre_vote");
    state.early_pre_vote_term = state.term;
    return Campaign(state, CampaignReason::kBrokenStream);
  }
  RetryForwardedReads(state);
  if (!state.known_leader() && IsWritingHardState(state)) return;
  if (!state.timer.Tick() && !(IsSoleVoter(state) && MayCampaign(state))) return;
  if (MayCampaign(state)) return Campaign(state, CampaignReason::kTimeout);
  // A member that cannot campaign still forgets the leader, so that reads fail instead of hanging.
  BecomeFollower(state, state.term, std::nullopt);
  state.timer.RestartRandomized(state.rng);
}

void HandleBrokenStream(CoreState& state, NodeId peer) {
  Follower* follower = state.as_follower();
  if (follower == nullptr || follower->leader != peer) return;
  follower->leader_stream_broken = true;
  // Without pre-vote, campaigning early could depose a healthy leader. Only HasLiveLeader() is affected then.
  if (!state.options.pre_vote || !MayCampaign(state)) return;
  if (state.early_pre_vote_term == state.term || follower->early_pre_vote_ticks) return;
  // All followers see the stream break at the same time; a random delay avoids a split vote.
  const auto spread = static_cast<std::uint64_t>(state.options.heartbeat_ticks);
  follower->early_pre_vote_ticks = static_cast<int>(state.rng.Between(1, spread));
}

void HandleTimeoutNow(CoreState& state) {
  if (state.as_leader() != nullptr || std::holds_alternative<Candidate>(state.role)) return;
  Campaign(state, CampaignReason::kTransfer);
}

}  // namespace cairn::raft
