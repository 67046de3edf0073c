#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"

// Invariant checkers that tests and simulations run after every input. A violation fails a CAIRN_ASSERT.
namespace cairn::raft {

// Checks one member's state, alone and against the previous check. A restart needs a new checker.
class MemberInvariants {
 public:
  void Check(const Core& core);

  // Checks the result of TakeOutput(). REQUIRES: called before any further input.
  static void CheckOutput(const Core& core, const Output& output);

 private:
  struct PreviousState {
    HardState hard_state;
    Index base;
    Index commit;
    Index applied;
    ClusterTime time;
    std::optional<EntryId> last_as_leader;
  };
  std::optional<PreviousState> before_;
};

// The properties of Raft's Figure 3, over all members and all time.
class ClusterInvariants {
 public:
  // `output` is the latest output of `changed`. `members` are all running members, including `changed`.
  // REQUIRES: called for each output, in order.
  void Check(const Core& changed, const Output& output, std::span<const Core* const> members);

  // Reports a restart, after which the member's commit index may be lower.
  void Restarted(NodeId id);

  // The highest index that any member ever knew to be committed.
  [[nodiscard]] Index committed() const { return Index{committed_.size()}; }
  [[nodiscard]] const EntryId& CommittedId(Index index) const { return committed_[index.value() - 1].id; }

 private:
  struct EntryRecord {
    EntryId id;
    Term previous_term;
    std::uint64_t content = 0;  // A checksum of everything in the entry.
    Term committed_in{};        // The term of the leader that committed it, once it is committed.
  };

  void CheckElectionSafety(const Core& changed);
  void CheckLogMatching(const Core& changed, const Output& output);
  void CheckStateMachineSafety(const Core& changed, const Output& output,
                               std::span<const Core* const> members);
  void CheckLeaderCompleteness(const Core& leader) const;

  std::map<Term, NodeId> leaders_;
  std::map<std::pair<Index, Term>, EntryRecord> entries_;  // Every entry that ever was in a log.
  std::vector<EntryRecord> committed_;                     // Index 1 first.
  std::map<NodeId, Index> checked_commit_;
};

}  // namespace cairn::raft
