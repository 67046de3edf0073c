#include "raft/replica/requests/committed_proposals.h"

#include <algorithm>
#include <utility>

#include "raft/base/probe.h"

namespace cairn::raft {

void CommittedProposals::Track(std::span<ApplyItem> items, std::uint64_t tick) {
  const auto size = static_cast<std::size_t>(
      std::ranges::count_if(items, [](const ApplyItem& item) { return item.done != nullptr; }));
  if (size == 0) return;
  const Batch& batch = batches_.emplace_back(Batch{.last = items.back().entry.id.index,
                                                   .tick = tick,
                                                   .slots = std::make_shared_for_overwrite<Slot[]>(size),
                                                   .size = size});
  Slot* next = batch.slots.get();
  for (ApplyItem& item : items) {
    if (item.done == nullptr) continue;
    next->done = std::move(item.done);
    // This callback is small enough to need no allocation of its own.
    item.done = [slot = std::shared_ptr<Slot>(batch.slots, next++)](
                    absl::StatusOr<std::unique_ptr<ApplyResult>> result) {
      if (ProposeDone done = slot->Take()) done(std::move(result));
    };
  }
}

void CommittedProposals::Applied(Index index, std::uint64_t tick) {
  progress_tick_ = tick;
  while (!batches_.empty() && batches_.front().last <= index) batches_.pop_front();
}

void CommittedProposals::Tick(std::uint64_t progress, std::uint64_t tick, std::uint64_t timeout_ticks) {
  if (std::exchange(progress_, progress) != progress) progress_tick_ = tick;
  while (!batches_.empty() && tick >= std::max(batches_.front().tick, progress_tick_) + timeout_ticks) {
    CAIRN_PROBE("replica_proposal_timed_out_behind_the_applier");
    for (Slot& slot : std::span(batches_.front().slots.get(), batches_.front().size)) {
      if (ProposeDone done = slot.Take()) {
        proposals_.Reject(std::move(done),
                          MakeRaftError(RaftError::kTimeout, "the proposal was not applied in time"));
      }
    }
    batches_.pop_front();
  }
}

}  // namespace cairn::raft
