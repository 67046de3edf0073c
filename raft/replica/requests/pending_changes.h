#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/core.h"
#include "raft/core/member_config.h"
#include "raft/replica/group.h"
#include "raft/replica/requests/pending_proposals.h"

namespace cairn::raft {

// Holds a change of the voters until a quorum of the new configuration has responded to a heartbeat that was
// sent after the change arrived.
//
// A change takes effect when it is appended (Raft thesis §4.1), so one that counts on a dead member leaves a
// cluster that can commit nothing, not even the change's reversal. Progress::recently_active cannot rule that
// out: it outlasts a failure by up to two election timeouts, and a new leader assumes it of every peer.
//
// Not thread-safe; owned by Replica.
class PendingChanges {
 public:
  struct Change {
    MembershipChange change;
    ProposeDone done;
  };

  // `proposals` delivers the rejections, and must outlive this object.
  PendingChanges(PendingProposals& proposals, std::uint64_t wait_ticks)
      : proposals_(proposals), wait_ticks_(wait_ticks) {}

  void Add(Change change) { arrived_.push_back(std::move(change)); }
  // Call in each turn. Returns the changes that go to the core now, which may still reject them.
  [[nodiscard]] std::vector<Change> TakeReady(Core& core, std::uint64_t tick);
  void FailAll(const absl::Status& reason);

  [[nodiscard]] bool empty() const { return arrived_.empty() && !held_; }

 private:
  struct Held {
    Change request;
    MemberConfig after;
    Term term;
    ReadRound round;
    std::uint64_t deadline = 0;  // In ticks.
  };

  [[nodiscard]] std::optional<Change> ReleaseIfConfirmed(const Core& core, std::uint64_t tick);
  void RejectHeld(absl::Status reason);

  PendingProposals& proposals_;
  const std::uint64_t wait_ticks_;
  std::vector<Change> arrived_;  // Since the last turn.
  std::optional<Held> held_;     // While it is set, no other change reaches the core.
};

}  // namespace cairn::raft
