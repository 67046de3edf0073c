#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/model/member.h"
#include "raft/core/member_config.h"
#include "raft/replica/group.h"

// What a change of membership means for Raft, and whether it may be made. Functions of what the leader knows;
// refusals are etcd's. Each protects the quorum: a change that would leave too few members that answer is
// refused before it is in the log, where it would count at once (thesis 4.1).
namespace cairn::kv {

struct ClusterView {
  const Members& members;         // As applied.
  const raft::GroupStatus& raft;  // The leader's own.
};

struct NewMember {
  raft::NodeId id;
  std::vector<std::string> peer_urls;
  enum class As : std::uint8_t { kVoter, kLearner } as = As::kVoter;
};

// It is a learner of Raft's either way. One that is to vote does so by itself when it has caught up (see
// PlanVote()): until then the quorum is what it was. `max_learners`: of those that are to stay learners.
absl::StatusOr<raft::MembershipChange> PlanAdd(const ClusterView& view, const NewMember& member,
                                               std::size_t max_learners);

absl::StatusOr<raft::MembershipChange> PlanRemove(const ClusterView& view, raft::NodeId id);

// A learner that is in sync becomes a voter.
absl::StatusOr<raft::MembershipChange> PlanPromote(const ClusterView& view, raft::NodeId id);

// `incoming`, a learner that is in sync, votes in place of `outgoing`, in one joint change. Without steps if
// that is so already.
absl::StatusOr<raft::MembershipChange> PlanReplace(const ClusterView& view, raft::NodeId outgoing,
                                                   raft::NodeId incoming);

// Gives a joining member that has caught up its vote. Without steps if there is none.
raft::MembershipChange PlanVote(const ClusterView& view);

}  // namespace cairn::kv
