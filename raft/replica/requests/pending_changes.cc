#include "raft/replica/requests/pending_changes.h"

#include <utility>

#include "raft/base/probe.h"
#include "raft/core/quorum.h"

namespace cairn::raft {

std::vector<PendingChanges::Change> PendingChanges::TakeReady(Core& core, std::uint64_t tick) {
  std::vector<Change> ready;
  for (Change& request : std::exchange(arrived_, {})) {
    if (held_ || !ready.empty()) {
      proposals_.Reject(std::move(request.done),
                        absl::FailedPreconditionError("another membership change is under way; try again"));
      continue;
    }
    absl::StatusOr<MemberConfig> after = ApplyChange(core.config(), request.change);
    if (!core.is_leader() || !after.ok() || after->voters == core.config().voters) {
      ready.push_back(std::move(request));
      continue;
    }
    held_ = {.request = std::move(request),
             .after = *std::move(after),
             .term = core.term(),
             .round = core.StartHeartbeatRound(),
             .deadline = tick + wait_ticks_};
  }
  if (std::optional<Change> confirmed = ReleaseIfConfirmed(core, tick))
    ready.push_back(*std::move(confirmed));
  return ready;
}

std::optional<PendingChanges::Change> PendingChanges::ReleaseIfConfirmed(const Core& core,
                                                                         std::uint64_t tick) {
  if (!held_) return std::nullopt;
  if (!core.is_leader() || core.term() != held_->term) {
    RejectHeld(absl::FailedPreconditionError("this member no longer leads"));
  } else if (QuorumAgrees(held_->after, [&](NodeId id) { return core.HasConfirmed(id, held_->round); })) {
    Change confirmed = std::move(held_->request);
    held_.reset();
    return confirmed;
  } else if (tick >= held_->deadline) {
    CAIRN_PROBE("replica_change_lacks_a_responding_quorum");
    RejectHeld(absl::AbortedError("no quorum of the new voters responds"));
  }
  return std::nullopt;
}

void PendingChanges::RejectHeld(absl::Status reason) {
  proposals_.Reject(std::move(held_->request.done), std::move(reason));
  held_.reset();
}

void PendingChanges::FailAll(const absl::Status& reason) {
  for (Change& request : std::exchange(arrived_, {})) proposals_.Reject(std::move(request.done), reason);
  if (held_) RejectHeld(reason);
}

}  // namespace cairn::raft
