#include "raft/core/follower.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/core/reads.h"

namespace cairn::raft {
namespace {

// The consistency check of Raft §5.3. Committed entries match every later leader's (Leader Completeness),
// even if compaction has dropped their term.
bool HasPrevious(const LogView& log, const EntryId& previous) {
  return previous.index <= log.commit() || log.Matches(previous);
}

void Reject(CoreState& state, NodeId from, const EntryId& previous) {
  state.outbox.SendNow(from, state.term,
                       AppendReply{.accepted = false,
                                   .match = {},
                                   .rejected = previous.index,
                                   .hint = state.log.LastAtOrBelow(previous.index, previous.term)});
}

// Truncates only at a conflict: a delayed, shorter append must not remove entries that a later one added.
void AppendMissingEntries(CoreState& state, std::vector<Entry>& entries) {
  for (Entry& entry : entries) {
    if (entry.id.index <= state.log.commit()) continue;
    if (state.log.Matches(entry.id)) continue;
    if (entry.id.index <= state.log.last().index) {
      CAIRN_PROBE("append_cut_tail");
      state.TruncateLog(entry.id.index);
    }
    state.AppendEntry(std::move(entry));
  }
}

// Whether an entry conflicts with a committed one, or has a lower term or time than its predecessor. A
// correct leader never sends such an entry.
bool Contradicts(const LogView& log, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (entry.id.index <= log.base().index) continue;
    if (log.Matches(entry.id)) continue;
    if (entry.id.index <= log.commit()) return true;
    // This is the first new entry.
    const Index before = Previous(entry.id.index);
    const ClusterTime time = before == log.base().index ? log.base_time() : log.At(before).time;
    return entry.id.term < log.TermAt(before) || entry.time < time;
  }
  return false;
}

}  // namespace

void BecomeFollower(CoreState& state, Term term, std::optional<NodeId> leader) {
  CAIRN_ASSERT(term >= state.term, "term={} own={}", term, state.term);
  CAIRN_ASSERT(leader != state.self(), "term={}", term);
  FailReads(state);
  if (term > state.term) {
    state.term = term;
    state.vote.reset();
  }
  // A leader's timer was not running. Other roles keep their elapsed time unless the new leader is known.
  if (state.as_leader() != nullptr || leader) state.timer.RestartRandomized(state.rng);
  if (leader) state.backoff = 0;
  state.role = Follower{.leader = leader};
}

bool AcceptLeader(CoreState& state, NodeId from) {
  if (state.as_leader() != nullptr) return false;
  Follower* follower = state.as_follower();
  if (follower == nullptr || !follower->leader) {
    BecomeFollower(state, state.term, from);
    return true;
  }
  if (follower->leader != from) return false;
  state.timer.Restart();
  follower->congested_ticks = 0;
  follower->leader_stream_broken = false;
  follower->early_pre_vote_ticks.reset();
  return true;
}

void ForgetLeader(CoreState& state) {
  if (state.as_follower() == nullptr || !state.as_follower()->leader) return;
  BecomeFollower(state, state.term, std::nullopt);
}

// Makes this log equal to the leader's up to the request's last entry, or leaves it unchanged. Entries are
// accepted only after a matching predecessor, so two logs that share an entry share all earlier ones (Log
// Matching). Requests may be lost, repeated or reordered, and none removes a committed entry.
//
// The leader counts the acknowledgement towards a quorum. So the acknowledgement waits for the sync, and
// covers only what this request has verified or what is committed: the rest of the log may come from a
// deposed leader.
void HandleAppendRequest(CoreState& state, NodeId from, AppendRequest request) {
  CAIRN_ASSERT(state.known_leader() == from, "append from {}, which does not lead term {}", from, state.term);
  // While a snapshot is being installed the log is about to be replaced; the leader probes again later.
  if (state.installing) return;
  if (!HasPrevious(state.log, request.previous)) return Reject(state, from, request.previous);
  if (Contradicts(state.log, request.entries)) {
    CAIRN_PROBE("append_contradicts_committed");
    return;
  }
  const Index last_verified = Advance(request.previous.index, request.entries.size());
  AppendMissingEntries(state, request.entries);
  CAIRN_ASSERT(last_verified <= state.log.last().index, "verified={} last={}", last_verified,
               state.log.last().index);
  // Entries beyond this request are unverified and may be stale, so they must not be committed.
  const Index commit = std::min(request.commit, last_verified);
  if (commit > state.log.commit()) state.log.Commit(commit);
  AcknowledgeUpTo(state, from, std::max(last_verified, state.log.commit()));
}

void HandleHeartbeatRequest(CoreState& state, NodeId from, const HeartbeatRequest& request) {
  // The leader goes by earlier acknowledgements, which an older copy of this member's disk does not back. A
  // log that ends in the leader's term matches the leader's in any case.
  const bool matches = state.log.last().term == state.term;
  if (matches && !state.installing && request.commit > state.log.commit() &&
      request.commit <= state.log.last().index) {
    state.log.Commit(request.commit);
  }
  state.outbox.SendNow(from, state.term, HeartbeatReply{.round = request.round});
}

void AcknowledgeUpTo(CoreState& state, NodeId leader, Index match) {
  const AppendReply reply{.accepted = true, .match = match};
  state.outbox.SendAfterSync(leader, state.term, reply);
}

void RejectStaleLeader(CoreState& state, NodeId to) {
  state.outbox.SendNow(to, state.term, AppendReply{.accepted = false});
}

}  // namespace cairn::raft
