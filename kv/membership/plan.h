#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/model/member.h"
#include "raft/core/member_config.h"
#include "raft/replica/group.h"

// Validates membership requests and translates them into Raft changes. Pure functions of the leader's view,
// with etcd's errors. A change that would leave no recently active quorum is rejected here at once. The
// replica then checks that the quorum responds now (raft/replica/requests/pending_changes.h).
namespace cairn::kv {

struct ClusterView {
  const Members& members;            // As applied.
  const raft::GroupStatus& raft;     // The leader's own.
  bool needs_started_quorum = true;  // --strict-reconfig-check.
};

[[nodiscard]] bool IsActive(const ClusterView& view, raft::NodeId id);
[[nodiscard]] bool IsInSync(const ClusterView& view, raft::NodeId id);  // False for the leader.
// Rejects a change that would leave no active majority.
absl::StatusOr<raft::MembershipChange> RequireActiveQuorum(const ClusterView& view,
                                                           raft::MembershipChange change);

struct MemberToAdd {
  raft::NodeId id;
  std::vector<std::string> peer_urls;
  enum class As : std::uint8_t { kVoter, kLearner } as = As::kVoter;
};

// Always adds a Raft learner, so the quorum is unchanged. A new voter is promoted once it has caught up
// (PlanAutoPromote()). `max_learners` limits only the members that are added as learners.
absl::StatusOr<raft::MembershipChange> PlanAdd(const ClusterView& view, const MemberToAdd& member,
                                               std::size_t max_learners);

absl::StatusOr<raft::MembershipChange> PlanRemove(const ClusterView& view, raft::NodeId id);

// A learner that is in sync becomes a voter.
absl::StatusOr<raft::MembershipChange> PlanPromote(const ClusterView& view, raft::NodeId id);

// Replaces the voter `outgoing` by the in-sync learner `incoming` in one joint change. The result has no
// steps if that is already done.
absl::StatusOr<raft::MembershipChange> PlanReplace(const ClusterView& view, raft::NodeId outgoing,
                                                   raft::NodeId incoming);

// Promotes a joining member that has caught up. The result has no steps if there is none.
raft::MembershipChange PlanAutoPromote(const ClusterView& view);

}  // namespace cairn::kv
