#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "kv/telemetry/diagnosis/checks.h"

namespace cairn::kv::diagnosis {

void CheckDeclaredSize(const Reports& all, const Commands& commands, Findings& out) {
  const auto leader = std::ranges::find_if(
      all, [](const MemberReport& each) { return each.status().leader() == each.member().id(); });
  if (leader == all.end() || !leader->has_details()) return;
  const auto is_managed = [](const MemberReport& each) { return each.details().self_managed(); };
  if (std::ranges::none_of(all, is_managed)) return;
  Finding finding{.check = "self-management-off", .evidence = leader->details().membership_problem()};
  for (const MemberReport& member : all) {
    if (member.has_details() && !is_managed(member)) finding.members.push_back(DisplayName(member));
  }
  const auto voters = std::ranges::count_if(all, &MemberReport::voter);
  const std::int64_t size = leader->details().declared_size();
  if (!finding.members.empty() || (size == 0 && !finding.evidence.empty())) {
    finding.cause = "Not all members run with --self-managed";
    if (finding.evidence.empty())
      finding.evidence = fmt::format("Without it: {}.", fmt::join(finding.members, ", "));
    finding.advice =
        "Give the flag to all members, or to none. Until then, a lost member may not be replaced.";
    finding.command = commands.EndpointStatus();
  } else if (size > 0 && size != voters) {
    finding.check = "size-differs";
    finding.cause = fmt::format("The number of voters is {}, and the declared size is {}", voters, size);
    if (finding.evidence.empty()) finding.evidence = fmt::format("Learners: {}.", all.size() - voters);
    finding.advice =
        voters < size
            ? "Start the missing members, whose logs say what they wait for, or declare a smaller size."
            : "Keep the surplus members running until they have left.";
    finding.command = commands.Ctl("cluster resize");
  } else {
    return;
  }
  out.push_back(std::move(finding));
}

bool CheckRejoining(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (!commands.self_managed() || member.has_details() || !HasQuorumWithout(all, member)) return false;
  const std::string name = DisplayName(member);
  const bool has_successor = member.voter() && std::ranges::any_of(all, [&](const MemberReport& each) {
                               return !each.voter() && DisplayName(each) == name;
                             });
  if (!has_successor && !HasLostData(all, member)) return false;
  out.push_back({.check = "member-rejoining",
                 .members = {name},
                 .cause = name + " has lost its data and is replacing itself",
                 .summary = "Members have lost their data and are replacing themselves",
                 .evidence = has_successor ? "Its successor is a learner."
                                           : "Its process waits for the leader to admit it.",
                 .advice = "Stop no other member until it votes again. If that takes long, its log says why.",
                 .command = commands.Log(member)});
  return true;
}

}  // namespace cairn::kv::diagnosis
