#include "kv/feature/etcd/compare/choice.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::etcd::compare {
namespace {

// Null if the member was not compared.
const Group* GroupOf(std::uint64_t id, const std::vector<Group>& groups) {
  const auto group = std::ranges::find_if(
      groups, [&](const Group& each) { return std::ranges::count(each, id, &EtcdMemberInfo::id) > 0; });
  return group == groups.end() ? nullptr : &*group;
}

std::string FollowFlagFor(const Group& group) {
  std::vector<std::string> urls;
  for (const EtcdMemberInfo* member : group) {
    if (!member->connection.balanced) urls.push_back(member->connection.url());
  }
  if (urls.empty()) return "--follow-etcd with that member's own URL";
  return "--follow-etcd " + ShellWord(JoinText(urls, ","));
}

absl::Status CheckOnlyLeadsTo(const Group& chosen, const GivenEndpoint& endpoint, const Comparison& result) {
  const std::string advice = "restart cairn's members with " + FollowFlagFor(chosen);
  bool compared = !endpoint.members.empty();
  for (const std::uint64_t id : endpoint.members) {
    const Group* const group = GroupOf(id, result.groups);
    compared = compared && group != nullptr;
    if (group == nullptr || group == &chosen) continue;
    return absl::FailedPreconditionError(
        fmt::format("{} leads to a member that differs from --trust-etcd-member: {}", endpoint.url, advice));
  }
  if (compared) return absl::OkStatus();
  return absl::UnavailableError(fmt::format(
      "{} cannot be compared with --trust-etcd-member: wait until it serves, or {}", endpoint.url, advice));
}

}  // namespace

absl::Status CheckVersionsFollowable(const EtcdMemberList& cluster) {
  Group older;
  for (const EtcdMemberInfo& member : cluster.members) {
    if (!member.series() || member.series() >= kFirstWithAuthStatus) continue;
    older.push_back(&member);
    const auto leads_there = [&](const GivenEndpoint& each) {
      return !each.proxy && each.members.contains(member.id);
    };
    if (std::ranges::any_of(cluster.endpoints, leads_there)) return absl::OkStatus();
  }
  const auto is_newer = [](const EtcdMemberInfo& each) { return each.series() >= kFirstWithAuthStatus; };
  if (older.empty() || std::ranges::none_of(cluster.members, is_newer)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("etcd 3.4 on {} would crash when cairn asks a newer member for the auth status: give every "
                  "member's own URL, or finish etcd's upgrade",
                  NamesOf(older)));
}

std::string DescribeChoices(const EtcdMemberList& cluster, const Comparison& result) {
  std::vector<std::string> choices;
  for (const Group& group : result.groups) {
    const EtcdMemberInfo& first = *group.front();
    const std::string flags = fmt::format(
        "--trust-etcd-member {} {}",
        cluster.Find(first.name) != nullptr ? ShellWord(first.name) : fmt::format("{:x}", first.id),
        FollowFlagFor(group));
    if (cluster.listed && group.size() >= cluster.majority()) return flags + " for the majority's data";
    choices.push_back(flags);
  }
  return JoinText(choices, " or ");
}

// Decides whether a takeover may copy this etcd. cairn copies from whichever member an endpoint leads to, and
// etcd is stopped afterwards. If its members differ, chance would thus choose the data that survives, or mix
// that of two. So the operator must name a member, and every endpoint must lead only to members with that
// data. A majority is not enough to go on, because it may be the part that is wrong.
absl::Status CheckFollowable(const EtcdMemberList& cluster, const Comparison& result,
                             std::string_view trusted) {
  if (trusted.empty()) {
    if (!result.differ()) return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "etcd's members differ, {}. Remove the wrong ones from etcd, or restart cairn's members with {}",
        result.Describe(), DescribeChoices(cluster, result)));
  }
  const EtcdMemberInfo* const member = cluster.Find(trusted);
  if (member == nullptr || member->learner) {
    return absl::FailedPreconditionError(fmt::format(
        "--trust-etcd-member {} is not the name or ID of one voting member of etcd", ShellWord(trusted)));
  }
  const Group* const chosen = GroupOf(member->id, result.groups);
  if (chosen == nullptr) {
    return absl::UnavailableError(fmt::format("--trust-etcd-member {} cannot be read: {}", ShellWord(trusted),
                                              MessageOf(member->failure)));
  }
  for (const GivenEndpoint& endpoint : cluster.endpoints)
    CAIRN_RETURN_IF_ERROR(CheckOnlyLeadsTo(*chosen, endpoint, result));
  // Every member forwards renewals and reads of a TTL to the leader.
  const Group* const leader = GroupOf(member->status.leader(), result.lease_groups);
  if (leader == nullptr || leader == GroupOf(member->id, result.lease_groups)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("etcd's leader has other leases than --trust-etcd-member: run `etcdctl "
                  "--endpoints=LEADER-URL move-leader {:x}`",
                  member->id));
}

}  // namespace cairn::kv::etcd::compare
