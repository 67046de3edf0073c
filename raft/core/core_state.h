#pragma once

#include <optional>

#include "raft/base/rng.h"
#include "raft/base/types.h"
#include "raft/core/config_history.h"
#include "raft/core/election_timer.h"
#include "raft/core/forwarded_reads.h"
#include "raft/core/input.h"
#include "raft/core/log_view.h"
#include "raft/core/message.h"
#include "raft/core/options.h"
#include "raft/core/outbox.h"
#include "raft/core/role.h"
#include "raft/core/write_tracker.h"

namespace cairn::raft {

// The whole state of a Core. The rules of Raft are functions over it, one file per subject (see the README).
// Parts with their own invariants are classes; invariants.h checks the invariants that span them.
struct CoreState {
  CoreState(const CoreOptions& core_options, RestoredState restored);

  const CoreOptions options;
  Rng rng;

  Term term;                     // The paper's currentTerm. Never decreases.
  std::optional<NodeId> vote;    // The paper's votedFor. Set at most once per term.
  HardState written_hard_state;  // As last passed to the disk in an Output.

  LogView log;
  ConfigHistory configs;  // Follows the log entry by entry.
  WriteTracker writes;
  Index applying;  // The last index in an Output::committed. Invariant: applied <= applying.
  Index applied;   // Invariant: <= log.commit().

  Role role;
  ElectionTimer timer;  // Unused on a leader.
  // The term of the last early pre-vote (election.h). One per term suffices for a fast failover, and keeps a
  // flapping network from causing repeated elections.
  std::optional<Term> early_pre_vote_term;

  bool storage_stalled = false;  // A log write hangs; the member neither leads nor campaigns.

  ForwardedReads forwarded_reads;          // Empty except on a follower that knows its leader.
  std::optional<SnapshotMeta> installing;  // The snapshot being installed. Appends are ignored meanwhile.
  Outbox outbox;

  [[nodiscard]] NodeId self() const { return options.self; }
  [[nodiscard]] const MemberConfig& config() const { return configs.current(); }
  [[nodiscard]] Leader* as_leader() { return std::get_if<Leader>(&role); }
  [[nodiscard]] const Leader* as_leader() const { return std::get_if<Leader>(&role); }
  [[nodiscard]] Follower* as_follower() { return std::get_if<Follower>(&role); }
  [[nodiscard]] const Follower* as_follower() const { return std::get_if<Follower>(&role); }
  [[nodiscard]] std::optional<NodeId> known_leader() const;

  // Both also update `configs`. REQUIRES: as in LogView; a kMembership payload decodes.
  void AppendEntry(Entry entry);
  void TruncateLog(Index from);
};

}  // namespace cairn::raft
