#include "raft/core/membership.h"

#include <utility>

#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/core/follower.h"
#include "raft/core/reads.h"
#include "raft/core/replication.h"

namespace cairn::raft {
namespace {

// Decides whether the leader may append a membership change. A configuration takes effect when it is
// appended, so members use different ones for a while. That is safe between consecutive configurations, whose
// quorums overlap. Those of configurations two changes apart need not, and each could elect a leader. So the
// previous change must be committed, and its joint phase over, before the next begins.
absl::Status MayChange(const CoreState& state) {
  if (state.as_leader() == nullptr) return absl::FailedPreconditionError("this member does not lead");
  // Without this, leaders of two terms could each append a change to the same old configuration and count
  // majorities that do not overlap (the bug in single-server changes, found after thesis 4.1).
  if (!HasCommittedInOwnTerm(state)) {
    return absl::FailedPreconditionError("the leader has not committed an entry of its term yet; try again");
  }
  const bool in_flight = state.configs.last_changed() > state.log.commit() || state.config().joint();
  if (in_flight) {
    return absl::FailedPreconditionError("another membership change is under way; try again");
  }
  return absl::OkStatus();
}

void AppendConfig(CoreState& state, ProposalId id, const Membership& membership, ClusterTime now) {
  AppendAsLeader(state, EntryKind::kMembership, id, Payload::FromString(EncodeMembership(membership)), now);
  // The new quorum may already have confirmed the read round in flight; no further reply would trigger this.
  ConfirmReads(state);
}

// The successor of a removed leader. Skips peers that lost entries, since their match index is wrong.
std::optional<NodeId> MostUpToDateVoter(const CoreState& state) {
  std::optional<NodeId> best;
  Index best_match;
  for (const auto& [id, peer] : state.as_leader()->peers) {
    if (!state.config().IsIncomingVoter(id) || peer.lost_acknowledged()) continue;
    if (best && peer.match() <= best_match) continue;
    best = id;
    best_match = peer.match();
  }
  return best;
}

}  // namespace

absl::Status ProposeMembership(CoreState& state, ProposalId id, const MembershipChange& change,
                               ClusterTime now) {
  CAIRN_RETURN_IF_ERROR(MayChange(state));
  CAIRN_ASSIGN_OR_RETURN(MemberConfig next, ApplyChange(state.config(), change));
  AppendConfig(state, id, {.config = std::move(next), .context = change.context}, now);
  return absl::OkStatus();
}

void ActOnCommittedConfig(CoreState& state) {
  if (state.configs.last_changed() > state.log.commit()) return;
  if (state.config().joint()) {
    CAIRN_PROBE("left_joint_config");
    return AppendConfig(state, {}, {.config = LeaveJoint(state.config()), .context = {}},
                        state.log.last_time());
  }
  if (state.config().IsVoter(state.self())) return;
  CAIRN_PROBE("leader_removed_itself");
  // Send the commit index first, so that the successor knows that the removal is committed.
  SendAppends(state);
  if (const auto successor = MostUpToDateVoter(state))
    state.outbox.SendNow(*successor, state.term, TimeoutNow{});
  BecomeFollower(state, state.term, std::nullopt);
}

}  // namespace cairn::raft
