#pragma once

#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"
#include "raft/log/segmented_log.h"

namespace cairn::sim {

// Asserts that votes and acknowledgements are backed by completed log writes. It catches a premature message
// without needing a crash, and lost state as soon as a member restarts. raft/core/invariants.h checks the
// in-memory state.
class StorageInvariants {
 public:
  // --- Completed log writes ---

  void Written(raft::NodeId id, std::span<const raft::LogWrite> writes);
  void Reset(raft::NodeId id, const raft::EntryId& base);

  // --- Member events ---

  // Asserts that the durable state survived the restart.
  void Started(raft::NodeId id, const raft::Core& core);
  void Stopped(raft::NodeId id, const raft::Core& core);
  // Asserts that votes and acknowledgements are durable, and that a vote goes only to a candidate whose log
  // is up to date (Raft §5.4.1).
  void Sent(raft::NodeId from, raft::NodeId to, const raft::RaftMessage& message);
  // Asserts that a leader's votes and committed entries are durable on a majority, and that entries
  // acknowledged to a leader are not replaced in its term.
  void OnOutput(raft::NodeId id, const raft::Core& core, const raft::Output& output);

  // Exempts a member whose disk drops syncs or misdirects writes.
  void MarkDiskFaulty(raft::NodeId id) { faulty_disks_.insert(id); }
  [[nodiscard]] bool IsDiskFaulty(raft::NodeId id) const { return faulty_disks_.contains(id); }

 private:
  struct Disk {
    raft::HardState hard_state;
    std::map<raft::Term, raft::NodeId> votes;  // Every vote ever stored or sent.
    raft::EntryId base;                        // The snapshot covers entries up to here.
    std::vector<raft::Term> terms;             // Terms of the entries after the base.
    raft::EntryId acknowledged;                // Up to that index, to the leader of that term.

    [[nodiscard]] raft::Index last() const { return raft::Index{base.index.value() + terms.size()}; }
    [[nodiscard]] raft::Term TermAt(raft::Index index) const;  // REQUIRES: base.index < index <= last().
    [[nodiscard]] bool Has(const raft::EntryId& id) const;
    void Store(const raft::HardState& stored);
    void Cut(raft::Index from) { terms.resize(from.value() - base.index.value() - 1); }
  };

  void CheckVote(raft::NodeId voter, raft::NodeId candidate, raft::Term term);
  void CheckLogs(const raft::CoreState& state, const std::vector<raft::Envelope>& sent) const;
  void CheckRestart(raft::NodeId id, const Disk& disk, const raft::CoreState& state) const;

  std::map<raft::NodeId, Disk> disks_;
  std::set<raft::NodeId> faulty_disks_;
  std::map<std::pair<raft::Term, raft::NodeId>, raft::EntryId> candidates_;  // Their last log entries.
  raft::Term elected_;     // The newest term whose election was checked.
  raft::Index committed_;  // Commits are checked up to here.
};

}  // namespace cairn::sim
