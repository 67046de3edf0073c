#include "raft/core/invariants.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <variant>

#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/core/core_state.h"
#include "raft/core/replication.h"

namespace cairn::raft {
namespace {

// Checks that are linear in the log cover only this many trailing entries.
constexpr std::uint64_t kTail = 32;

Index TailStart(const LogView& log) {
  const std::uint64_t last = log.last().index.value();
  return Index{std::max(log.base().index.value(), last > kTail ? last - kTail : 0)};
}

// All entries from `from` on, in one lookup: the checks run after every input of a simulation.
std::span<const Entry> EntriesFrom(const LogView& log, Index from) {
  constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();
  return log.From(from, kAll, kAll);
}

void CheckLog(const CoreState& state, std::span<const Entry> tail) {
  const LogView& log = state.log;
  // A member adopts a term before it accepts entries of that term.
  CAIRN_ASSERT(log.last().term <= state.term, "last={} term={}", log.last().term, state.term);
  CAIRN_ASSERT(log.base().index <= state.applied, "base={} applied={}", log.base().index, state.applied);
  CAIRN_ASSERT(state.applied <= state.applying, "applied={} handed_out={}", state.applied, state.applying);
  CAIRN_ASSERT(state.applying <= log.commit(), "handed_out={} commit={}", state.applying, log.commit());
  CAIRN_ASSERT(log.commit() <= log.last().index, "commit={} last={}", log.commit(), log.last().index);
  // Only entries passed to the disk can be durable.
  CAIRN_ASSERT(state.writes.durable() < log.first_unwritten(), "durable={} first_unwritten={}",
               state.writes.durable(), log.first_unwritten());
  const Entry* before = nullptr;
  for (const Entry& entry : tail) {
    if (before != nullptr) {
      CAIRN_ASSERT(before->id.term <= entry.id.term, "index={}", entry.id.index);
      CAIRN_ASSERT(before->time <= entry.time, "index={} {} {}", entry.id.index, before->time, entry.time);
    }
    before = &entry;
  }
}

void CheckConfig(const CoreState& state, std::span<const Entry> tail) {
  // The configuration in force is the last one in the log (thesis 4.1).
  const auto last = std::find_if(tail.rbegin(), tail.rend(),
                                 [](const Entry& entry) { return entry.kind == EntryKind::kMembership; });
  if (last != tail.rend()) {
    const Index index = last->id.index;
    CAIRN_ASSERT(state.configs.last_changed() == index, "last_changed={} last in log={}",
                 state.configs.last_changed(), index);
    const auto membership = DecodeMembership(last->payload.bytes());
    CAIRN_ASSERT(membership.ok() && membership->config == state.config(), "index={}", index);
    return;
  }
  CAIRN_ASSERT(state.configs.last_changed() <= TailStart(state.log), "last_changed={} not in the log",
               state.configs.last_changed());
}

void CheckLeader(const CoreState& state, const Leader& leader) {
  // Elected by a majority that includes its own stored vote.
  CAIRN_ASSERT(state.vote == state.self(), "term={}", state.term);
  CAIRN_ASSERT(!state.installing, "a leader installs a snapshot: term={}", state.term);
  // A leader appends a no-op as soon as it is elected.
  CAIRN_ASSERT(state.log.last().term == state.term, "last={} term={}", state.log.last().term, state.term);
  // A removed or demoted leader leads only until that change commits (thesis 4.2.2).
  if (!state.config().IsVoter(state.self())) {
    CAIRN_ASSERT(state.configs.last_changed() > state.log.commit(),
                 "leads without a vote: changed={} commit={}", state.configs.last_changed(),
                 state.log.commit());
  }
  std::size_t others = 0;
  for (const NodeId id : state.config().All()) {
    if (id == state.self()) continue;
    ++others;
    CAIRN_ASSERT(leader.peers.contains(id), "no progress for member {}", id);
  }
  CAIRN_ASSERT(leader.peers.size() == others, "peers={} members={}", leader.peers.size(), others);
  for (const auto& [id, peer] : leader.peers) {
    CAIRN_ASSERT(peer.match() < peer.next(), "peer={} match={} next={}", id, peer.match(), peer.next());
    CAIRN_ASSERT(peer.match() <= state.log.last().index, "peer={} match={}", id, peer.match());
    CAIRN_ASSERT(peer.inflight().empty() || peer.state() == Progress::State::kReplicate, "peer={}", id);
    CAIRN_ASSERT(peer.confirmed_round <= leader.reads.round(), "peer={} round={}", id, peer.confirmed_round);
  }
  std::size_t uncommitted = 0;
  for (Index index = Next(state.log.commit()); index <= state.log.last().index; index = Next(index)) {
    uncommitted += state.log.At(index).payload.size();
  }
  CAIRN_ASSERT(leader.uncommitted_bytes == uncommitted, "counted={} in the log={}", leader.uncommitted_bytes,
               uncommitted);
  // Reads and membership changes wait for the first commit of the term.
  if (!HasCommittedInOwnTerm(state)) {
    CAIRN_ASSERT(!leader.reads.round_in_flight(), "commit={} term={}", state.log.commit(), state.term);
    const Term changed = state.log.TermAt(state.configs.last_changed()).value_or(Term{});
    CAIRN_ASSERT(changed < state.term, "config of term {} in term {}", changed, state.term);
  }
  if (leader.transfer) {
    CAIRN_ASSERT(leader.transfer->to != state.self(), "term={}", state.term);
    CAIRN_ASSERT(state.config().IsVoter(leader.transfer->to), "to={}", leader.transfer->to);
  }
}

void CheckRole(const CoreState& state) {
  if (const Leader* leader = state.as_leader()) CheckLeader(state, *leader);
  if (const auto* candidate = std::get_if<Candidate>(&state.role)) {
    CAIRN_ASSERT(state.vote == state.self(), "term={}", state.term);
    // The candidate's own vote is in the next write at the latest.
    CAIRN_ASSERT(candidate->self_vote_write <= state.writes.next(), "self_vote={} next={}",
                 candidate->self_vote_write, state.writes.next());
  }
  if (const Follower* follower = state.as_follower()) {
    CAIRN_ASSERT(follower->leader != state.self(), "term={}", state.term);
    if (follower->early_pre_vote_ticks) CAIRN_ASSERT(follower->leader_stream_broken, "term={}", state.term);
    if (follower->leader_stream_broken) CAIRN_ASSERT(follower->leader.has_value(), "term={}", state.term);
  }
  // A forwarded read without a leader would wait for ever.
  if (!state.known_leader() || state.as_leader() != nullptr) {
    CAIRN_ASSERT(state.forwarded_reads.in_flight().empty() && !state.forwarded_reads.can_start(), "term={}",
                 state.term);
  }
  CAIRN_ASSERT(state.timer.timeout() >= state.options.election_ticks, "timeout={}", state.timer.timeout());
  CAIRN_ASSERT(state.timer.timeout() < (2 * state.options.election_ticks << ElectionTimer::kMaxBackoff),
               "timeout={}", state.timer.timeout());
  if (state.installing) {
    // An older snapshot would discard committed entries.
    CAIRN_ASSERT(state.installing->last.index > state.log.commit(), "snapshot={} commit={}",
                 state.installing->last.index, state.log.commit());
    // A log that contains the snapshot's last entry may have acknowledged later ones.
    CAIRN_ASSERT(!state.log.Matches(state.installing->last), "the log has snapshot={}",
                 state.installing->last.index);
    CAIRN_ASSERT(state.as_follower() != nullptr, "campaigns with a log that is being replaced: term={}",
                 state.term);
  }
}

bool RequiresSync(const RaftMessage& message) {
  if (const auto* vote = std::get_if<VoteReply>(&message.body)) return vote->granted && !vote->pre_vote;
  if (const auto* request = std::get_if<VoteRequest>(&message.body)) return !request->pre_vote;
  const auto* append = std::get_if<AppendReply>(&message.body);
  return append != nullptr && append->accepted;
}

std::uint64_t ContentOf(const Entry& entry) {
  const std::uint64_t parts[] = {entry.id.term.value(),    entry.id.index.value(), std::uint64_t(entry.kind),
                                 entry.time.value(),       entry.proposal.origin,  entry.proposal.sequence,
                                 entry.payload.checksum(), entry.payload.size()};
  return Checksum({reinterpret_cast<const char*>(parts), sizeof(parts)});
}

// Majorities before and after a change overlap (thesis 4.1, 4.3), provided that changes happen one at a time.
void CheckMembershipChange(const CoreState& state, Index index) {
  const MemberConfig& before = state.configs.At(Previous(index));
  const MemberConfig& after = state.configs.At(index);
  std::vector<NodeId> changed;
  std::ranges::set_symmetric_difference(before.voters, after.voters, std::back_inserter(changed));
  if (after.joint()) {
    CAIRN_ASSERT(!before.joint() && after.outgoing == before.voters, "index={}", index);
  } else if (before.joint()) {
    CAIRN_ASSERT(changed.empty(), "index={}", index);
  } else {
    CAIRN_ASSERT(changed.size() <= 1, "{} voters change at once: index={}", changed.size(), index);
  }
  if (state.as_leader() == nullptr) return;
  for (Index other = Next(state.log.commit()); other < index; other = Next(other)) {
    CAIRN_ASSERT(state.log.At(other).kind != EntryKind::kMembership,
                 "members change at {} before the change at {} is committed", index, other);
  }
}

}  // namespace

void MemberInvariants::Check(const Core& core) {
  const CoreState& state = Inspect(core);
  const std::span<const Entry> tail = EntriesFrom(state.log, Next(TailStart(state.log)));
  CheckLog(state, tail);
  CheckConfig(state, tail);
  CheckRole(state);

  PreviousState now{.hard_state = {.term = state.term, .vote = state.vote},
                    .base = state.log.base().index,
                    .commit = state.log.commit(),
                    .applied = state.applied,
                    .time = state.log.last_time(),
                    .last_as_leader = std::nullopt};
  if (state.as_leader() != nullptr) now.last_as_leader = state.log.last();
  if (before_) {
    CAIRN_ASSERT(before_->hard_state.term <= state.term, "term falls: {} {}", before_->hard_state.term,
                 state.term);
    // One vote a term (Raft §5.2).
    if (before_->hard_state.term == state.term && before_->hard_state.vote) {
      CAIRN_ASSERT(before_->hard_state.vote == state.vote, "vote changed in term {}", state.term);
    }
    CAIRN_ASSERT(before_->base <= now.base, "base falls: {} {}", before_->base, now.base);
    CAIRN_ASSERT(before_->commit <= now.commit, "commit falls: {} {}", before_->commit, now.commit);
    CAIRN_ASSERT(before_->applied <= now.applied, "applied falls: {} {}", before_->applied, now.applied);
    // A leader only appends (Raft §5.3).
    if (before_->last_as_leader && now.last_as_leader && before_->hard_state.term == state.term) {
      CAIRN_ASSERT(before_->time <= now.time, "time falls: {} {}", before_->time, now.time);
      CAIRN_ASSERT(before_->last_as_leader->index <= now.last_as_leader->index,
                   "a leader truncated its log to {}", now.last_as_leader->index);
    }
  }
  before_ = now;
}

void MemberInvariants::CheckOutput(const Core& core, const Output& output) {
  const CoreState& state = Inspect(core);
  CAIRN_ASSERT(output.write.has_value() == (output.hard_state || !output.entries.empty()), "entries={}",
               output.entries.size());
  CAIRN_ASSERT(output.sync_point.has_value() == !output.send_after_sync.empty(), "after_sync={}",
               output.send_after_sync.size());
  if (output.sync_point) {
    CAIRN_ASSERT(*output.sync_point == state.writes.last_begun(), "sync_point={} last={}", *output.sync_point,
                 state.writes.last_begun());
  }
  for (const Envelope& envelope : output.send_now) {
    // Votes and acknowledgements are sent immediately only if no write is in flight.
    if (RequiresSync(envelope.message)) {
      CAIRN_ASSERT(state.writes.idle(), "to={} term={}", envelope.to, envelope.message.term);
    }
  }
}

void ClusterInvariants::Check(const Core& changed, const Output& output,
                              std::span<const Core* const> members) {
  CheckElectionSafety(changed);
  CheckLogMatching(changed, output);
  CheckStateMachineSafety(changed, output, members);
}

void ClusterInvariants::Restarted(NodeId id) { checked_commit_.erase(id); }

void ClusterInvariants::CheckElectionSafety(const Core& changed) {
  if (!changed.is_leader()) return;
  const NodeId self = Inspect(changed).self();
  const auto [leader, is_new] = leaders_.emplace(changed.term(), self);
  CAIRN_ASSERT(leader->second == self, "two leaders in term {}: {} and {}", changed.term(), leader->second,
               self);
  if (is_new) CheckLeaderCompleteness(changed);
}

void ClusterInvariants::CheckLogMatching(const Core& changed, const Output& output) {
  const LogView& log = Inspect(changed).log;
  for (const Entry& entry : output.entries) {
    const auto previous_term = log.TermAt(Previous(entry.id.index));
    if (!previous_term) continue;
    const EntryRecord known{.id = entry.id, .previous_term = *previous_term, .content = ContentOf(entry)};
    const auto [at, is_new] = entries_.emplace(std::pair(entry.id.index, entry.id.term), known);
    if (entry.kind == EntryKind::kMembership) CheckMembershipChange(Inspect(changed), entry.id.index);
    if (is_new) continue;
    // Equal IDs imply equal content and predecessors, and by induction equal prefixes.
    CAIRN_ASSERT(at->second.content == known.content, "two contents at {} of term {}", entry.id.index,
                 entry.id.term);
    CAIRN_ASSERT(at->second.previous_term == known.previous_term, "two predecessors of {} of term {}",
                 entry.id.index, entry.id.term);
  }
}

void ClusterInvariants::CheckStateMachineSafety(const Core& changed, const Output& output,
                                                std::span<const Core* const> members) {
  const CoreState& state = Inspect(changed);
  Index& checked = checked_commit_[state.self()];
  checked = std::max(checked, state.log.base().index);
  CAIRN_ASSERT(checked <= committed(), "a snapshot at {} is beyond the commit index ({})", checked,
               committed());
  bool grew = false;
  for (; checked < state.log.commit(); checked = Next(checked)) {
    const Index index = Next(checked);
    const Entry& entry = state.log.At(index);
    if (index > committed()) {
      const Term previous = state.log.TermAt(Previous(index)).value_or(Term{});
      committed_.push_back({.id = entry.id,
                            .previous_term = previous,
                            .content = ContentOf(entry),
                            .committed_in = state.term});
      grew = true;
      continue;
    }
    const EntryRecord& known = committed_[index.value() - 1];
    CAIRN_ASSERT(known.id == entry.id, "member {} commits term {} at {}, another one committed term {}",
                 state.self(), entry.id.term, index, known.id.term);
    CAIRN_ASSERT(known.content == ContentOf(entry), "member {} at {}", state.self(), index);
  }
  // Only committed entries are applied.
  for (const Entry& entry : output.committed) {
    CAIRN_ASSERT(entry.id == CommittedId(entry.id.index), "member {} applies term {} at {}", state.self(),
                 entry.id.term, entry.id.index);
  }
  if (!grew) return;
  // If a deposed leader committed the entries, newer leaders must already have them.
  for (const Core* member : members) {
    if (member->is_leader()) CheckLeaderCompleteness(*member);
  }
}

void ClusterInvariants::CheckLeaderCompleteness(const Core& leader) const {
  const LogView& log = Inspect(leader).log;
  const Term term = leader.term();
  const std::span<const Entry> entries = EntriesFrom(log, Next(log.base().index));
  const auto check = [&](const EntryRecord& known, bool has) {
    // A leader of an earlier term, elected late, need not know what a later one has committed.
    CAIRN_ASSERT(has || known.committed_in >= term,
                 "leader {} of term {} lacks committed entry {} of term {}", Inspect(leader).self(), term,
                 known.id.index, known.id.term);
  };
  const std::size_t base = log.base().index.value();
  if (base > 0 && base <= committed_.size())
    check(committed_[base - 1], committed_[base - 1].id == log.base());
  for (std::size_t i = base; i < committed_.size(); ++i) {
    check(committed_[i], i - base < entries.size() && entries[i - base].id == committed_[i].id);
  }
}

}  // namespace cairn::raft
