#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raft/core/entry.h"
#include "raft/core/input.h"
#include "raft/core/message.h"

namespace cairn::raft {

// The first entry of a term: its leader's no-op.
struct TermStart {
  EntryId id;
  std::uint64_t nonce = 0;  // Random for each leader's process; 0 from earlier releases.
  Term previous = {};       // The term of the entry before. Set only if the entry is committed.

  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// Facts about a replicated log. Raft keeps each of them true for ever, so members whose facts contradict
// each other have different histories. Any fact may be missing.
struct Lineage {
  // With these limits a hello stays within the 4 KiB that every release accepts.
  static constexpr std::size_t kMaxTerms = 64;
  static constexpr std::size_t kMaxUncommittedTerms = 8;
  static constexpr std::size_t kMaxIncarnations = 32;

  EntryId committed = {};
  std::vector<TermStart> terms = {};  // Committed, ascending: the oldest known one and the latest ones.
  std::vector<TermStart> uncommitted_terms = {};
  std::map<NodeId, Incarnation> incarnations = {};  // As the replicated state records them.
  // The peers that have data and know this member with another directory, as during a restore. Never sent.
  std::set<NodeId> other_history = {};
  // For each peer, a committed index that its log has held durably. Never sent.
  std::map<NodeId, Index> acknowledged = {};

  friend bool operator==(const Lineage&, const Lineage&) = default;
};

// For Lineage::committed: some entry is committed. It contradicts nothing.
inline constexpr EntryId kSomeEntry{.term = Term{0}, .index = Index{1}};

// Whether one log can hold both entries: terms never decrease along it.
[[nodiscard]] constexpr bool FitInOneLog(const EntryId& a, const EntryId& b) {
  if (a.term == b.term || a.term == Term{} || b.term == Term{}) return true;
  return a.term < b.term ? a.index < b.index : b.index < a.index;
}

// Describes a pair of facts that cannot both be true, if there is one.
[[nodiscard]] std::optional<std::string> FindContradiction(const Lineage& a, const Lineage& b);

// Adds the committed entry and terms of `from`.
void MergeCommitted(const Lineage& from, Lineage& into);

// What one member knows of its cluster's history, from its own log and from its peers. Thread-safe.
class LineageTracker {
 public:
  // `recorded` is an earlier result of known(), or empty.
  LineageTracker(NodeId self, Lineage recorded, const RestoredState& restored);

  // --- This member's log and state ---

  void Appended(std::span<const Entry> entries);
  // REQUIRES: `entries` directly follow the last committed one.
  void Committed(std::span<const Entry> entries);
  void Installed(const EntryId& snapshot);
  void SetIncarnations(std::map<NodeId, Incarnation> incarnations);

  // --- Peers ---

  // What to tell a peer. A member with an empty log tells nothing, so that knowledge of a history ends with
  // the last directory that holds it.
  [[nodiscard]] Lineage Describe() const;
  // FailedPrecondition if `peer` has another history. Updates splits().
  absl::Status Check(NodeId peer, const Lineage& lineage);
  // As Check(), and adopts the peer's knowledge if it passes.
  absl::Status Accept(NodeId peer, const Lineage& lineage);
  // For a split that the lineages do not show.
  void NoteSplit(NodeId peer, const std::string& evidence);
  // Forgets the splits that were not seen again since the previous call, except those from `members`.
  void ExpireSplits(const MemberConfig& members);
  // A peer has a past that cannot be compared with this member's.
  void NoteSomePast();
  // Updates Lineage::other_history. While it lists a peer, MayElect() is false: if this member's directory is
  // there by mistake, that peer has the cluster's data.
  void SetOtherHistory(NodeId peer, bool has_other);
  void SetAcknowledged(std::map<NodeId, Index> acknowledged);
  // If this member's log is empty, replaces all that it has learned.
  void ResetIfEmpty(const Lineage& lineage);

  // --- Raft ---

  // While held, MayElect() is false except for a leadership transfer.
  void HoldElections(bool hold);
  // False if the candidate lacks an entry that a peer reported committed. Such a candidate wins only with the
  // votes of members that have lost data.
  [[nodiscard]] bool MayElect(const VoteRequest& request) const;
  // For AppendRequest::previous_nonce; 0 if it is unknown.
  [[nodiscard]] std::uint64_t NonceOf(Term term) const;
  // Whether this or an earlier message shows that the leader of `term` has another history. `append` is null
  // for a heartbeat.
  [[nodiscard]] bool IsForeignLeader(NodeId leader, Term term, const AppendRequest* append);

  [[nodiscard]] Lineage known() const;
  [[nodiscard]] Index last_index() const;
  [[nodiscard]] bool log_is_empty() const { return last_index() == Index{}; }
  // The peers that had another history at the last contact, each with the evidence. None while the log is
  // empty, because such a member has no data that an operator could choose.
  [[nodiscard]] std::map<NodeId, std::string> splits() const;

 private:
  absl::Status CheckLocked(NodeId peer, const Lineage& lineage) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddSplit(NodeId peer, const std::string& evidence) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddOwn(const Lineage& own) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ReplaceKnown(Lineage known) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Whether the sender's log conflicts with what this member has committed, or with a term that it knows.
  [[nodiscard]] bool Contradicts(const AppendRequest& request) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const NodeId self_;
  mutable absl::Mutex mu_;
  Lineage known_ ABSL_GUARDED_BY(mu_);          // Invariant: it does not contradict itself.
  EntryId own_committed_ ABSL_GUARDED_BY(mu_);  // Invariant: known_.committed is at least as up to date.
  Index last_ ABSL_GUARDED_BY(mu_);             // Of this member's log.
  bool held_ ABSL_GUARDED_BY(mu_) = false;
  std::pair<NodeId, Term> foreign_leader_ ABSL_GUARDED_BY(mu_);  // The last one that contradicted known_.
  std::map<NodeId, std::string> splits_ ABSL_GUARDED_BY(mu_);
  std::set<NodeId> unconfirmed_splits_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::raft
