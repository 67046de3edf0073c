#include "kv/membership/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/errors.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"
#include "raft/core/quorum.h"

namespace cairn::kv {
namespace {

using raft::FollowerStatus;
using raft::MembershipChange;
using raft::NodeId;
using Kind = raft::MembershipStep::Kind;

// Entries that an in-sync learner may lack. etcd requires only 90 % of the log, which in an old cluster
// allows a lag of millions; after the promotion, writes would wait for that member.
constexpr std::uint64_t kMaxLag = 5000;

const FollowerStatus* Follower(const ClusterView& view, NodeId id) {
  const auto found = std::ranges::find(view.raft.followers, id, &FollowerStatus::id);
  return found == view.raft.followers.end() ? nullptr : &*found;
}

// Counted as in etcd: voters, including joining ones, and how many of them have ever started.
struct Voters {
  std::size_t all = 0;
  std::size_t started = 0;

  [[nodiscard]] bool HaveQuorum() const { return started >= all / 2 + 1; }
};
Voters CountVoters(const ClusterView& view, NodeId without = {}) {
  Voters voters;
  for (const MemberInfo& member : view.members.members) {
    if (member.learner || member.id == without) continue;
    ++voters.all;
    if (!member.name.empty()) ++voters.started;
  }
  return voters;
}

// The context of an operator's removal. A host with another member stays in the cluster, as that member.
std::string RetirementOf(const Members& members, const MemberInfo& leaves) {
  const bool host_stays = std::ranges::any_of(members.members, [&](const MemberInfo& other) {
    return other.id != leaves.id && SharePeerUrl(other, leaves);
  });
  if (host_stays) return "";
  return schema::EncodeMemberDirectory(
      {.retired = {{.id = leaves.id, .name = leaves.name, .peer_urls = leaves.peer_urls}}});
}

absl::Status JoinsByItself(NodeId id) {
  return absl::FailedPreconditionError(
      fmt::format("member {:x} is self-managed, and becomes a voter once it has caught up", id));
}

}  // namespace

bool IsActive(const ClusterView& view, NodeId id) {
  const FollowerStatus* follower = Follower(view, id);
  return id == view.raft.self || (follower != nullptr && follower->active);
}

bool IsInSync(const ClusterView& view, NodeId id) {
  const FollowerStatus* follower = Follower(view, id);
  if (follower == nullptr || !follower->active) return false;
  const std::uint64_t match = follower->match.value();
  const std::uint64_t last = view.raft.last.value();
  return match >= last || (last - match <= kMaxLag && match >= last - last / 10);
}

absl::StatusOr<MembershipChange> RequireActiveQuorum(const ClusterView& view, MembershipChange change) {
  CAIRN_ASSIGN_OR_RETURN(const raft::MemberConfig after, raft::ApplyChange(view.members.config, change));
  if (!raft::QuorumAgrees(after, [&](NodeId id) { return IsActive(view, id); })) return errors::Unhealthy();
  return change;
}

absl::StatusOr<MembershipChange> PlanAdd(const ClusterView& view, const MemberToAdd& member,
                                         std::size_t max_learners) {
  const bool votes = member.as == MemberToAdd::As::kVoter;
  Voters voters = CountVoters(view);
  ++voters.all;
  // A single member may add a second one, or the cluster could never grow.
  if (votes && view.needs_started_quorum && !voters.HaveQuorum() && voters.all != 2)
    return errors::NotEnoughStartedMembers();
  for (const std::string& url : member.peer_urls) {
    if (view.members.HasPeerUrl(url, {})) return errors::PeerUrlExists();
  }
  const auto learners = std::ranges::count_if(view.members.members, &MemberInfo::learner);
  if (!votes && static_cast<std::size_t>(learners) >= max_learners) return errors::TooManyLearners();

  v1::MemberDirectory directory;
  v1::MemberAttributes& attributes = *directory.add_members();
  attributes.set_member_id(member.id.value());
  for (const std::string& url : member.peer_urls) attributes.add_peer_urls(url);
  attributes.set_joining(votes);
  return MembershipChange{.steps = {{.kind = Kind::kAddLearner, .id = member.id}},
                          .context = directory.SerializeAsString()};
}

absl::StatusOr<MembershipChange> PlanRemove(const ClusterView& view, NodeId id) {
  const MemberInfo* member = view.members.Find(id);
  const bool votes = member == nullptr || !member->learner;
  // etcd checks this first, so any removal from a single-member cluster gets this error, whatever the ID.
  if (votes && view.needs_started_quorum && !CountVoters(view, id).HaveQuorum())
    return errors::NotEnoughStartedMembers();
  if (member == nullptr) return errors::MemberNotFound();
  MembershipChange change{.steps = {{.kind = Kind::kRemove, .id = id}},
                          .context = RetirementOf(view.members, *member)};
  if (!view.members.config.IsVoter(id)) return change;
  // The other members are joining and not yet promoted.
  if (view.members.config.voters.size() == 1) return errors::Unhealthy();
  return RequireActiveQuorum(view, std::move(change));
}

absl::StatusOr<MembershipChange> PlanPromote(const ClusterView& view, NodeId id) {
  const MemberInfo* member = view.members.Find(id);
  if (member == nullptr) return errors::MemberNotFound();
  if (!member->IsListedAsLearner()) return errors::NotALearner();
  if (member->enrolled) return JoinsByItself(id);
  if (!IsInSync(view, id)) return errors::LearnerNotReady();
  return RequireActiveQuorum(view, {.steps = {{.kind = Kind::kAddVoter, .id = id}}, .context = {}});
}

absl::StatusOr<MembershipChange> PlanReplace(const ClusterView& view, NodeId outgoing, NodeId incoming) {
  const MemberInfo* member = view.members.Find(incoming);
  if (member == nullptr) return errors::MemberNotFound();
  const bool votes = view.members.config.IsVoter(incoming);
  const MemberInfo* const leaves = view.members.Find(outgoing);
  if (leaves == nullptr) {
    if (votes && view.members.WasRemoved(outgoing)) return MembershipChange{};
    return errors::MemberNotFound();
  }
  if (votes) return errors::NotALearner();
  if (member->enrolled && member->replaces != outgoing) return JoinsByItself(incoming);
  // Replacing a learner would silently add a voter.
  if (leaves->learner) {
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} is a learner and has no vote to hand over: remove it, and add another", outgoing));
  }
  if (!IsInSync(view, incoming)) return errors::LearnerNotReady();
  return RequireActiveQuorum(
      view, {.steps = {{.kind = Kind::kAddVoter, .id = incoming}, {.kind = Kind::kRemove, .id = outgoing}},
             .context = RetirementOf(view.members, *leaves)});
}

MembershipChange PlanAutoPromote(const ClusterView& view) {
  for (const MemberInfo& member : view.members.members) {
    if (!member.joining || member.name.empty() || !IsInSync(view, member.id)) continue;
    absl::StatusOr<MembershipChange> change =
        RequireActiveQuorum(view, {.steps = {{.kind = Kind::kAddVoter, .id = member.id}}, .context = {}});
    if (change.ok()) return *std::move(change);
  }
  return {};
}

}  // namespace cairn::kv
