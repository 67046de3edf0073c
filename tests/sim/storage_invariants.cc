#include "tests/sim/storage_invariants.h"

#include <algorithm>
#include <variant>

#include "raft/base/assert.h"
#include "raft/core/core_state.h"

namespace cairn::sim {
namespace {

using raft::EntryId;
using raft::Index;
using raft::NodeId;
using raft::Term;

// Written apart from raft/core/quorum.h, which it judges.
template <typename Agrees>
bool HasMajority(const std::vector<NodeId>& voters, const Agrees& agrees) {
  return 2 * static_cast<std::size_t>(std::ranges::count_if(voters, agrees)) > voters.size();
}

template <typename Agrees>
bool HasQuorum(const raft::MemberConfig& config, const Agrees& agrees) {
  return HasMajority(config.voters, agrees) &&
         (config.outgoing.empty() || HasMajority(config.outgoing, agrees));
}

}  // namespace

Term StorageInvariants::Disk::TermAt(Index index) const {
  return terms.at(index.value() - base.index.value() - 1);
}

bool StorageInvariants::Disk::Has(const EntryId& id) const {
  return id.index <= base.index || (id.index <= last() && TermAt(id.index) == id.term);
}

void StorageInvariants::Disk::Store(const raft::HardState& stored) {
  hard_state = stored;
  if (stored.vote) votes.emplace(stored.term, *stored.vote);
}

void StorageInvariants::Written(NodeId id, std::span<const raft::LogWrite> writes) {
  Disk& disk = disks_[id];
  for (const raft::LogWrite& write : writes) {
    if (write.hard_state) disk.Store(*write.hard_state);
    for (const raft::Entry& entry : write.entries) {
      CAIRN_ASSERT(entry.id.index > disk.base.index && entry.id.index <= Next(disk.last()),
                   "member {} writes entry {} to a log from {} to {}", id, entry.id.index, disk.base.index,
                   disk.last());
      disk.Cut(entry.id.index);
      disk.terms.push_back(entry.id.term);
    }
  }
}

void StorageInvariants::Reset(NodeId id, const EntryId& base) {
  disks_[id].base = base;
  disks_[id].terms.clear();
}

// What memory has otherwise may have been half replaced on the disk; so may everything that a snapshot
// contradicts. The rest has to be there again.
void StorageInvariants::Stopped(NodeId id, const raft::Core& core) {
  const raft::CoreState& state = raft::Inspect(core);
  Disk& disk = disks_[id];
  const Index start = std::max(state.log.base().index, disk.base.index);
  Index safe = disk.last();
  if (state.installing) safe = std::min(safe, state.log.commit());
  while (safe > start && !state.log.Matches({.term = disk.TermAt(safe), .index = safe})) {
    safe = Previous(safe);
  }
  if (safe < disk.last()) disk.Cut(std::max(Next(safe), Next(disk.base.index)));
}

void StorageInvariants::Started(NodeId id, const raft::Core& core) {
  const raft::CoreState& state = raft::Inspect(core);
  Disk& disk = disks_[id];
  if (!faulty_disks_.contains(id)) CheckRestart(id, disk, state);
  if (faulty_disks_.contains(id)) disk.acknowledged = {};
  disk.Store({.term = state.term, .vote = state.vote});
  Reset(id, state.log.base());
  for (Index index = Next(disk.base.index); index <= state.log.last().index; index = Next(index)) {
    disk.terms.push_back(state.log.At(index).id.term);
  }
}

void StorageInvariants::CheckRestart(NodeId id, const Disk& disk, const raft::CoreState& state) const {
  CAIRN_ASSERT(state.term >= disk.hard_state.term, "member {} has stored term {}, and starts in term {}", id,
               disk.hard_state.term, state.term);
  const auto vote = disk.votes.find(state.term);
  if (vote != disk.votes.end()) {
    CAIRN_ASSERT(state.vote == vote->second, "member {} has stored a vote for {} in term {}, and forgot it",
                 id, vote->second, state.term);
  }
  // Entries after one that conflicts with the state can never be committed.
  if (state.applied <= disk.last() &&
      !disk.Has({.term = state.log.TermAt(state.applied).value_or(Term{}), .index = state.applied}))
    return;
  // What the state contains need not be in the log.
  Index index = std::max({disk.base.index, state.log.base().index, state.applied});
  while (index < disk.last()) {
    index = Next(index);
    CAIRN_ASSERT(state.log.Matches({.term = disk.TermAt(index), .index = index}),
                 "member {} has stored entry {} of term {}, and starts without it", id, index,
                 disk.TermAt(index));
  }
}

void StorageInvariants::Sent(NodeId from, NodeId to, const raft::RaftMessage& message) {
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body)) {
    if (!reply->accepted) return;
    Disk& disk = disks_[from];
    CAIRN_ASSERT(disk.hard_state.term >= message.term, "member {} acknowledges in term {}, and has stored {}",
                 from, message.term, disk.hard_state.term);
    // In a later term the entry may have been replaced while the response waited.
    if (disk.hard_state.term > message.term) return;
    CAIRN_ASSERT(disk.last() >= reply->match, "member {} acknowledges entry {}, and has stored {}", from,
                 reply->match, disk.last());
    disk.acknowledged = {.term = message.term,
                         .index = disk.acknowledged.term == message.term
                                      ? std::max(disk.acknowledged.index, reply->match)
                                      : reply->match};
  } else if (const auto* request = std::get_if<raft::VoteRequest>(&message.body)) {
    if (request->pre_vote) return;
    CheckVote(from, from, message.term);
    candidates_[{message.term, from}] = request->last_log;
  } else if (const auto* vote = std::get_if<raft::VoteReply>(&message.body)) {
    if (vote->granted && !vote->pre_vote) CheckVote(from, to, message.term);
  }
}

void StorageInvariants::CheckVote(NodeId voter, NodeId candidate, Term term) {
  Disk& disk = disks_[voter];
  // A later term on the disk does as well: nothing is left to be voted for in this one.
  CAIRN_ASSERT(disk.hard_state.term > term || disk.votes.contains(term),
               "member {} votes for {} in term {}, and has not stored it", voter, candidate, term);
  const NodeId given = disk.votes.emplace(term, candidate).first->second;
  CAIRN_ASSERT(given == candidate, "member {} votes for {} in term {}, and had voted for {}", voter,
               candidate, term, given);
}

// Raft §5.4.1. Looked at before a leader of the term can have brought entries.
void StorageInvariants::CheckLogs(const raft::CoreState& state,
                                  const std::vector<raft::Envelope>& sent) const {
  for (const raft::Envelope& envelope : sent) {
    const auto* vote = std::get_if<raft::VoteReply>(&envelope.message.body);
    if (vote == nullptr || !vote->granted || vote->pre_vote) continue;
    const auto asked = candidates_.find({envelope.message.term, envelope.to});
    if (asked == candidates_.end() || envelope.message.term != state.term || state.known_leader()) continue;
    const EntryId own = state.log.last();
    const EntryId& other = asked->second;
    CAIRN_ASSERT(other.term > own.term || (other.term == own.term && other.index >= own.index),
                 "member {} votes for {}, whose log ends with {} of term {}; its own with {} of term {}",
                 state.self(), envelope.to, other.index, other.term, own.index, own.term);
  }
}

void StorageInvariants::OnOutput(NodeId id, const raft::Core& core, const raft::Output& output) {
  const raft::CoreState& state = raft::Inspect(core);
  if (!output.entries.empty()) {
    const EntryId& known = disks_[id].acknowledged;
    const Index from = output.entries.front().id.index;
    CAIRN_ASSERT(known.term != state.term || known.index < from,
                 "member {} writes entry {} again, and has acknowledged {} in the same term {}", id, from,
                 known.index, known.term);
  }
  CheckLogs(state, output.send_now);
  CheckLogs(state, output.send_after_sync);
  const auto* candidate = std::get_if<raft::Candidate>(&state.role);
  if (candidate != nullptr && candidate->votes.contains(id)) CheckVote(id, id, state.term);
  if (state.as_leader() == nullptr) return;
  if (state.term > elected_) {
    elected_ = state.term;
    CAIRN_ASSERT(HasQuorum(state.config(),
                           [&](NodeId voter) {
                             const auto& votes = disks_[voter].votes;
                             const auto vote = votes.find(state.term);
                             return vote != votes.end() && vote->second == id;
                           }),
                 "member {} leads in term {} without the stored votes of a majority", id, state.term);
  }
  const EntryId commit{.term = state.log.TermAt(state.log.commit()).value_or(Term{}),
                       .index = state.log.commit()};
  if (commit.index <= committed_) return;
  committed_ = commit.index;
  // A disk that lies may have said that it has it.
  const auto stored = [&](NodeId voter) {
    return faulty_disks_.contains(voter) || disks_[voter].Has(commit);
  };
  // A membership change appended since the last check was not in force when the others responded.
  const Index changed = state.configs.last_changed();
  const bool is_new = !output.entries.empty() && changed >= output.entries.front().id.index;
  CAIRN_ASSERT(
      HasQuorum(state.config(), stored) || (is_new && HasQuorum(state.configs.At(Previous(changed)), stored)),
      "member {} commits entry {} of term {}, which is not on the disks of a majority", id, commit.index,
      commit.term);
}

}  // namespace cairn::sim
