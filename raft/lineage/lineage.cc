#include "raft/lineage/lineage.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

std::vector<EntryId> CommittedIdsOf(const Lineage& lineage) {
  std::vector<EntryId> ids;
  for (const TermStart& start : lineage.terms) {
    if (start.id.index > Index{}) ids.push_back({.term = start.previous, .index = Previous(start.id.index)});
    ids.push_back(start.id);
  }
  ids.push_back(lineage.committed);
  return ids;
}

std::vector<TermStart> AllTermsOf(const Lineage& lineage) {
  std::vector<TermStart> terms = lineage.terms;
  terms.insert(terms.end(), lineage.uncommitted_terms.begin(), lineage.uncommitted_terms.end());
  return terms;
}

}  // namespace

std::optional<std::string> FindContradiction(const Lineage& a, const Lineage& b) {
  for (const auto& [member, incarnation] : a.incarnations) {
    const auto other = b.incarnations.find(member);
    if (other != b.incarnations.end() && other->second != incarnation)
      return fmt::format("each has a member {:x}, with different data directories", member);
  }
  const std::vector<TermStart> other_terms = AllTermsOf(b);
  for (const TermStart& one : AllTermsOf(a)) {
    for (const TermStart& other : other_terms) {
      if (one.id.term == other.id.term && (one.id != other.id || one.nonce != other.nonce))
        return fmt::format("each has elected its own leader for term {}", one.id.term);
    }
  }
  const std::vector<EntryId> other_ids = CommittedIdsOf(b);
  for (const EntryId& one : CommittedIdsOf(a)) {
    for (const EntryId& other : other_ids) {
      if (!FitInOneLog(one, other))
        return fmt::format("they have committed different entries at index {}",
                           std::min(one.index, other.index));
    }
  }
  return std::nullopt;
}

void MergeCommitted(const Lineage& from, Lineage& into) {
  if (AtLeastAsUpToDate(from.committed, into.committed)) into.committed = from.committed;
  for (const TermStart& start : from.terms) {
    const auto place = std::ranges::lower_bound(into.terms, start.id.term, {},
                                                [](const TermStart& each) { return each.id.term; });
    if (place != into.terms.end() && place->id.term == start.id.term) continue;
    into.terms.insert(place, start);
    // The oldest stays, since it tells two foundings apart.
    if (into.terms.size() > Lineage::kMaxTerms) into.terms.erase(into.terms.begin() + 1);
  }
}

namespace {

constexpr std::size_t kMaxSplits = 64;

bool StartsTerm(const Entry& entry) { return entry.kind == EntryKind::kEmpty; }

TermStart TermStartOf(const Entry& entry, Term previous = {}) {
  return {.id = entry.id, .nonce = entry.proposal.sequence, .previous = previous};
}

std::uint64_t FindNonce(const Lineage& lineage, Term term) {
  for (const auto* terms : {&lineage.terms, &lineage.uncommitted_terms}) {
    for (auto start = terms->rbegin(); start != terms->rend(); ++start) {
      if (start->id.term == term) return start->nonce;
    }
  }
  return 0;
}

}  // namespace

LineageTracker::LineageTracker(NodeId self, Lineage recorded, const RestoredState& restored)
    : self_(self), known_(std::move(recorded)) {
  known_.uncommitted_terms.clear();
  if (restored.base.last.index > Index{}) Installed(restored.base.last);
  const std::span<const Entry> entries = restored.entries;
  Appended(entries);
  Committed(entries.first(restored.applied.value() - restored.base.last.index.value()));
}

void LineageTracker::Appended(std::span<const Entry> entries) {
  if (entries.empty()) return;
  const absl::MutexLock lock(&mu_);
  last_ = entries.back().id.index;
  std::vector<TermStart>& terms = known_.uncommitted_terms;
  for (const Entry& entry : entries) {
    if (!StartsTerm(entry)) continue;
    terms.push_back(TermStartOf(entry));
    if (terms.size() > Lineage::kMaxUncommittedTerms) terms.erase(terms.begin());
  }
}

void LineageTracker::Committed(std::span<const Entry> entries) {
  if (entries.empty()) return;
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(entries.front().id.index == Next(own_committed_.index), "committed={} after={}",
               entries.front().id.index, own_committed_.index);
  const EntryId& last = entries.back().id;
  if (last.term == own_committed_.term && last.term == known_.committed.term) {
    own_committed_ = last;
    known_.committed.index = std::max(known_.committed.index, last.index);
    return;
  }
  Lineage own{.committed = last};
  Term previous = own_committed_.term;
  for (const Entry& entry : entries) {
    if (StartsTerm(entry)) MergeCommitted({.terms = {TermStartOf(entry, previous)}}, own);
    previous = entry.id.term;
  }
  AddOwn(own);
}

void LineageTracker::Installed(const EntryId& snapshot) {
  const absl::MutexLock lock(&mu_);
  AddOwn({.committed = snapshot});
}

// This member's log outranks what it was told or has recorded. They differ if an operator has cut the log of
// a sole voter, or if an earlier release has run on the directory.
void LineageTracker::AddOwn(const Lineage& own) {
  last_ = std::max(last_, own.committed.index);
  own_committed_ = own.committed;
  std::erase_if(known_.uncommitted_terms,
                [&](const TermStart& start) { return start.id.term <= own.committed.term; });
  if (FindContradiction(own, known_)) ReplaceKnown({.incarnations = std::move(known_.incarnations)});
  MergeCommitted(own, known_);
  CAIRN_ASSERT(AtLeastAsUpToDate(known_.committed, own_committed_), "known={} own={}", known_.committed.index,
               own_committed_.index);
}

// The leader that contradicted the old facts may fit the new ones. If it does not, its next append shows
// that.
void LineageTracker::ReplaceKnown(Lineage known) {
  known_ = std::move(known);
  foreign_leader_ = {};
}

void LineageTracker::SetIncarnations(std::map<NodeId, Incarnation> incarnations) {
  while (incarnations.size() > Lineage::kMaxIncarnations) incarnations.erase(std::prev(incarnations.end()));
  const absl::MutexLock lock(&mu_);
  known_.incarnations = std::move(incarnations);
}

Lineage LineageTracker::Describe() const {
  const absl::MutexLock lock(&mu_);
  Lineage told = last_ == Index{} ? Lineage() : known_;
  told.other_history.clear();
  told.acknowledged.clear();
  return told;
}

absl::Status LineageTracker::CheckLocked(NodeId peer, const Lineage& lineage) {
  const std::optional<std::string> evidence = FindContradiction(known_, lineage);
  if (!evidence) {
    splits_.erase(peer);
    return absl::OkStatus();
  }
  CAIRN_PROBE("lineage_split_history");
  AddSplit(peer, *evidence);
  if (last_ == Index{}) {
    return absl::FailedPreconditionError(
        fmt::format("member {:x} is empty and has met another cluster with this ID; it joins member {:x} "
                    "once that reports a leader",
                    self_, peer));
  }
  return absl::FailedPreconditionError(
      fmt::format("split history: members {:x} and {:x} hold different data under one cluster ID; see "
                  "'cairnctl doctor', and \"Split history\" in the runbook",
                  peer, self_));
}

absl::Status LineageTracker::Check(NodeId peer, const Lineage& lineage) {
  const absl::MutexLock lock(&mu_);
  return CheckLocked(peer, lineage);
}

absl::Status LineageTracker::Accept(NodeId peer, const Lineage& lineage) {
  const absl::MutexLock lock(&mu_);
  CAIRN_RETURN_IF_ERROR(CheckLocked(peer, lineage));
  MergeCommitted(lineage, known_);
  return absl::OkStatus();
}

void LineageTracker::AddSplit(NodeId peer, const std::string& evidence) {
  if (splits_.size() < kMaxSplits) splits_.emplace(peer, evidence);
  unconfirmed_splits_.erase(peer);
}

void LineageTracker::NoteSplit(NodeId peer, const std::string& evidence) {
  const absl::MutexLock lock(&mu_);
  AddSplit(peer, evidence);
}

void LineageTracker::ExpireSplits(const MemberConfig& members) {
  const absl::MutexLock lock(&mu_);
  for (const NodeId peer : std::exchange(unconfirmed_splits_, {})) splits_.erase(peer);
  for (const auto& [peer, evidence] : splits_) {
    if (!members.Contains(peer)) unconfirmed_splits_.insert(peer);
  }
}

void LineageTracker::NoteSomePast() {
  const absl::MutexLock lock(&mu_);
  if (last_ == Index{}) MergeCommitted({.committed = kSomeEntry}, known_);
}

void LineageTracker::SetOtherHistory(NodeId peer, bool has_other) {
  const absl::MutexLock lock(&mu_);
  if (!has_other) {
    known_.other_history.erase(peer);
  } else if (known_.other_history.size() < Lineage::kMaxIncarnations) {
    known_.other_history.insert(peer);
  }
}

void LineageTracker::SetAcknowledged(std::map<NodeId, Index> acknowledged) {
  const absl::MutexLock lock(&mu_);
  known_.acknowledged = std::move(acknowledged);
}

void LineageTracker::ResetIfEmpty(const Lineage& lineage) {
  const absl::MutexLock lock(&mu_);
  if (last_ > Index{}) return;
  ReplaceKnown({});
  MergeCommitted(lineage, known_);
}

void LineageTracker::HoldElections(bool hold) {
  const absl::MutexLock lock(&mu_);
  held_ = hold;
}

bool LineageTracker::MayElect(const VoteRequest& request) const {
  const absl::MutexLock lock(&mu_);
  if ((held_ || !known_.other_history.empty()) && !request.leadership_transfer) return false;
  // The core compares the candidate with this member's own log.
  return known_.committed == own_committed_ || AtLeastAsUpToDate(request.last_log, known_.committed);
}

std::uint64_t LineageTracker::NonceOf(Term term) const {
  const absl::MutexLock lock(&mu_);
  return FindNonce(known_, term);
}

bool LineageTracker::IsForeignLeader(NodeId leader, Term term, const AppendRequest* append) {
  const absl::MutexLock lock(&mu_);
  if (append != nullptr && Contradicts(*append)) {
    CAIRN_PROBE("replica_leader_of_another_history");
    foreign_leader_ = {leader, term};
  }
  // A leader that has released the entries sends no append. Then the snapshot's handshake finds the split.
  return foreign_leader_ == std::pair(leader, term) || splits_.contains(leader);
}

bool LineageTracker::Contradicts(const AppendRequest& request) const {
  if (!FitInOneLog(request.previous, own_committed_)) return true;
  // Two histories can reach the same term and index, which Raft would take for matching logs.
  const std::uint64_t nonce = FindNonce(known_, request.previous.term);
  if (nonce != 0 && request.previous_nonce != 0 && nonce != request.previous_nonce) return true;
  for (const Entry& entry : request.entries) {
    if (!FitInOneLog(entry.id, own_committed_)) return true;
    if (StartsTerm(entry) && FindContradiction({.uncommitted_terms = {TermStartOf(entry)}}, known_))
      return true;
  }
  return false;
}

Lineage LineageTracker::known() const {
  const absl::MutexLock lock(&mu_);
  return known_;
}

Index LineageTracker::last_index() const {
  const absl::MutexLock lock(&mu_);
  return last_;
}

std::map<NodeId, std::string> LineageTracker::splits() const {
  const absl::MutexLock lock(&mu_);
  return last_ == Index{} ? std::map<NodeId, std::string>() : splits_;
}

}  // namespace cairn::raft
