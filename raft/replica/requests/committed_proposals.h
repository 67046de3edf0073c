#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>

#include "raft/base/types.h"
#include "raft/replica/group.h"
#include "raft/replica/ports.h"
#include "raft/replica/requests/pending_proposals.h"

namespace cairn::raft {

// Times out the local proposals that have gone to the applier, which may wait for disk space or hang in a
// system call. Each callback is shared with the applier, and the first to take it responds.
//
// The time counts from the applier's last progress. While it works, as on a large deletion, a late result
// serves the client better than an unknown outcome.
//
// Not thread-safe; owned by Replica.
class CommittedProposals {
 public:
  // `proposals` delivers the timeouts, and must outlive this object.
  explicit CommittedProposals(PendingProposals& proposals) : proposals_(proposals) {}

  // Replaces the callbacks in `items`. REQUIRES: they follow those of the previous call.
  void Track(std::span<ApplyItem> items, std::uint64_t tick);
  void Applied(Index index, std::uint64_t tick);
  // `progress` is StateMachine::progress(). Fails what has waited for `timeout_ticks` with kTimeout.
  void Tick(std::uint64_t progress, std::uint64_t tick, std::uint64_t timeout_ticks);

 private:
  struct Slot {
    [[nodiscard]] ProposeDone Take() { return taken.exchange(true) ? nullptr : std::move(done); }

    std::atomic<bool> taken = false;
    ProposeDone done;
  };
  struct Batch {
    Index last;
    std::uint64_t tick = 0;
    std::shared_ptr<Slot[]> slots;  // Shared with the callbacks that the applier has.
    std::size_t size = 0;
  };

  PendingProposals& proposals_;
  std::deque<Batch> batches_;  // Oldest first.
  std::uint64_t progress_ = 0;
  std::uint64_t progress_tick_ = 0;
};

}  // namespace cairn::raft
