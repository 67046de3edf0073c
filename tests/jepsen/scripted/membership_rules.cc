#include "tests/jepsen/scripted/membership_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {

bool MembershipSample::IsVoter(std::uint64_t id) const {
  return std::ranges::any_of(members, [&](const Member& member) { return member.id == id && member.votes; });
}

std::size_t MembershipSample::listed_nodes() const {
  std::set<std::optional<std::size_t>> nodes;
  for (const Member& member : members) nodes.insert(member.node);
  return nodes.size();
}

std::size_t MembershipSample::voting_nodes() const {
  MembershipSample voters = *this;
  std::erase_if(voters.members, [](const Member& member) { return !member.votes; });
  return voters.listed_nodes();
}

MembershipRules::MembershipRules(MembershipSample first) : first_(std::move(first)), last_(first_) {}

void MembershipRules::NoteRemoval(std::size_t node) {
  Release(node);
  Bar(node, "an operator had removed it");
  for (const MembershipSample::Member& member : last_.members) {
    if (member.node == node) removed_.insert(member.id);
  }
  std::erase_if(last_.members, [&](const MembershipSample::Member& member) { return member.node == node; });
}

absl::Status MembershipRules::Check(const MembershipSample& next) {
  using Member = MembershipSample::Member;
  for (const Member& member : next.members) {
    if (!member.node) return absl::InternalError(fmt::format("an outsider was admitted as {:x}", member.id));
    if (removed_.contains(member.id))
      return absl::InternalError(fmt::format("the removed member {:x} is listed again", member.id));
    if (barred_.contains(*member.node) && std::ranges::count(last_.members, member.id, &Member::id) == 0) {
      return absl::InternalError(
          fmt::format("n{} was admitted, although {}", *member.node + 1, barred_.at(*member.node)));
    }
    // A voter and its successor.
    if (const auto count = std::ranges::count(next.members, member.node, &Member::node); count > 2)
      return absl::InternalError(fmt::format("n{} is listed {} times", *member.node + 1, count));
  }
  for (const Member& member : first_.members) {
    if (member.node && member.votes && !released_.contains(*member.node) && !next.IsVoter(member.id))
      return absl::InternalError(fmt::format("n{} had to stay a voter, and was removed", *member.node + 1));
  }
  CAIRN_RETURN_IF_ERROR(CheckCounts(next));
  for (const Member& member : last_.members) {
    if (std::ranges::count(next.members, member.id, &Member::id) == 0) removed_.insert(member.id);
  }
  last_ = next;
  return absl::OkStatus();
}

// Between two samples, either size may have applied.
absl::Status MembershipRules::CheckCounts(const MembershipSample& next) const {
  if (next.listed_nodes() > std::max({last_.listed_nodes(), last_.size, next.size})) {
    return absl::InternalError(
        fmt::format("the cluster grew to {} members, beyond its size of {}", next.listed_nodes(), next.size));
  }
  if (next.voting_nodes() < std::min({last_.voting_nodes(), last_.size, next.size})) {
    return absl::InternalError(
        fmt::format("the cluster shrank to {} voters, below its size of {}", next.voting_nodes(), next.size));
  }
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
