#include "raft/core/transfer.h"

#include <fmt/format.h>

#include "raft/core/message.h"

namespace cairn::raft {

absl::Status StartTransfer(CoreState& state, NodeId to, int extra_ticks) {
  Leader* leader = state.as_leader();
  if (leader == nullptr) return absl::FailedPreconditionError("this member does not lead");
  if (to == state.self()) return absl::OkStatus();
  // An outgoing voter would have to step down when the joint configuration ends.
  if (!state.config().IsIncomingVoter(to)) {
    return absl::InvalidArgumentError(fmt::format("member {} is not a voter that stays; it cannot lead", to));
  }
  if (leader->transfer && leader->transfer->to == to) return absl::OkStatus();
  leader->transfer = Transfer{.to = to, .ticks = state.options.election_ticks + extra_ticks};
  ContinueTransfer(state, to);
  return absl::OkStatus();
}

void ContinueTransfer(CoreState& state, NodeId peer) {
  Leader* leader = state.as_leader();
  if (leader == nullptr || !leader->transfer || leader->transfer->to != peer) return;
  const bool has_all = leader->peers.at(peer).match() == state.log.last().index;
  if (!has_all) return;
  state.outbox.SendNow(peer, state.term, TimeoutNow{});
}

}  // namespace cairn::raft
