#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

using Stranger = cairn::v1::MemberDetails::Stranger;

Finding FindingOf(const Reports& all, const MemberReport& witness, const Stranger& stranger,
                  const Commands& commands) {
  const MemberReport* const member = FindReport(all, stranger.member());
  const std::string name = member != nullptr ? DisplayName(*member) : fmt::format("{:x}", stranger.member());
  Finding finding{.check = "copy",
                  .members = {name},
                  .cause = fmt::format("A process runs on a copy of the data directory of {}", name),
                  .evidence = fmt::format("{} saw it {} s ago, as '{}' at {}{}{}.", DisplayName(witness),
                                          stranger.seconds_since_contact(), stranger.name(),
                                          stranger.url().empty() ? "an unknown URL" : stranger.url(),
                                          stranger.evidence().empty() ? "" : ": ", stranger.evidence())};
  if (stranger.kind() == Stranger::COPY) {
    finding.advice = fmt::format(
        "The members do not admit it. Stop it, or start it once with --force-new-cluster to make a separate "
        "cluster of it. If it is the member, stop any other process of {}, start all voters, and record a "
        "new URL with `{}`.",
        name, commands.Ctl(fmt::format("member update {:x} --peer-urls URL", stranger.member())));
  } else if (stranger.kind() == Stranger::NAMESAKE) {
    finding.cause = fmt::format("Another process has the name of {}, and waits to take its place", name);
    finding.advice = "Stop one of the two. Otherwise it replaces the member once that is down for 10 s.";
  } else if (stranger.kind() == Stranger::OTHER_CLUSTER) {
    finding.members.clear();
    finding.cause = "A copy or a restored backup runs with this cluster's addresses";
    finding.advice =
        "The members ignore it. Give it an --initial-cluster of its own: its empty members would ask this "
        "cluster to admit them. If its member list has one of these URLs, correct that with 'member update'.";
  }
  return finding;
}

}  // namespace

void CheckStrangers(const Reports& all, const Commands& commands, Findings& out) {
  std::set<std::tuple<int, std::uint64_t, std::string>> reported;
  for (const MemberReport& member : all) {
    const cairn::v1::MemberDetails& details = member.details();
    for (const Stranger& stranger : details.strangers()) {
      if (!reported.emplace(stranger.kind(), stranger.member(), stranger.url()).second) continue;
      out.push_back(FindingOf(all, member, stranger, commands));
      out.back().command = commands.Log(member);
    }
    if (details.address_problem().empty()) continue;
    const std::string name = DisplayName(member);
    const auto& urls = details.advertised_peer_urls();
    out.push_back({.check = "address-differs",
                   .members = {name},
                   .cause = fmt::format("No peer reaches {} at its recorded URL", name),
                   .evidence = fmt::format("It says: {}.", details.address_problem()),
                   .advice = fmt::format(
                       "If it has moved, run `{}`. If it is a copy, stop it. Otherwise check the name "
                       "resolution and the firewall.",
                       commands.Ctl(fmt::format("member update {:x} --peer-urls {}", member.member().id(),
                                                urls.empty() ? "URL" : ShellWord(JoinText(urls, ","))))),
                   .command = commands.Ctl("member list -w table")});
  }
}

void CheckReplaceable(const Reports& all, const Commands& commands, Findings& out) {
  std::set<std::string> problems;
  for (const MemberReport& member : all) {
    const auto& own = member.details().replacement_problems();
    problems.insert(own.begin(), own.end());
  }
  if (!problems.empty()) {
    out.push_back({.check = "replacement-blocked",
                   .cause = "A member that loses its data may be unable to replace itself",
                   .evidence = JoinText(problems, " "),
                   .advice =
                       "Correct that now, and restart the members whose flags you change, one at a time. "
                       "All need the same token and join secret, and each a name of its own.",
                   .command = commands.EndpointStatus()});
  }
  const auto keeps_two = [](const MemberReport& each) { return each.details().declared_size() == 2; };
  const bool declared = std::ranges::any_of(all, keeps_two);
  if (declared || (!commands.self_managed() && std::ranges::count_if(all, &MemberReport::voter) == 2)) {
    out.push_back(
        {.check = "two-voters",
         .severity = Severity::kNote,
         .cause = declared ? "Two voters survive no failure, and neither can replace itself"
                           : "Two voters survive no failure",
         .evidence =
             declared ? "The declared size is 2, so the quorum needs both." : "The quorum needs both.",
         .advice = declared ? "Declare three voters, and start a third member." : "Add a third member.",
         .command = declared ? commands.Ctl("cluster resize 3") : "cairnctl member add --help"});
  }
}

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
      finding.evidence = fmt::format("Without it: {}.", JoinText(finding.members, ", "));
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

namespace {

// Which members hold which data, after disks were lost or rolled back.

std::pair<std::uint64_t, std::uint64_t> OrderOf(const cairn::v1::MemberDetails::LogPosition& position) {
  return {position.term(), position.index()};
}

// The usable member with the most complete log. Null if there is none, or if one does not report its log.
const MemberReport* BestSurvivor(const Reports& all) {
  const MemberReport* best = nullptr;
  for (const MemberReport& member : all) {
    if (!IsUsable(all, member)) continue;
    if (!member.details().has_last_entry()) return nullptr;
    if (best == nullptr || OrderOf(member.details().last_entry()) > OrderOf(best->details().last_entry()))
      best = &member;
  }
  return best;
}

std::string NameOfMember(const Reports& all, std::uint64_t id) {
  const MemberReport* const report = FindReport(all, id);
  return report != nullptr ? DisplayName(*report) : fmt::format("{:x}", id);
}

}  // namespace

std::string BestSurvivorEvidence(const Reports& all) {
  const MemberReport* const best = BestSurvivor(all);
  if (best == nullptr || best->details().last_entry().index() == 0) return "";
  return fmt::format(" Of those that respond, {} has the most complete log, up to entry {} of term {}.",
                     DisplayName(*best), best->details().last_entry().index(),
                     best->details().last_entry().term());
}

bool LacksCommittedEntries(const Reports& all) {
  const MemberReport* const best = BestSurvivor(all);
  return best != nullptr && std::ranges::any_of(all, [best](const MemberReport& each) {
           return OrderOf(each.details().known_commit()) > OrderOf(best->details().last_entry());
         });
}

bool CheckSplitHistory(const Reports& all, const Commands& commands, Findings& out) {
  std::set<std::string> involved;
  std::string reason;
  std::string sides;
  for (const MemberReport& member : all) {
    std::set<std::string> others;
    for (const auto& split : member.details().splits()) {
      others.insert(NameOfMember(all, split.member()));
      reason = split.evidence();
    }
    if (others.empty()) continue;
    sides +=
        fmt::format(" {} (revision {}, {} keys, {}) differs from {}.", DisplayName(member),
                    member.status().header().revision(), member.details().keys(),
                    member.status().leader() != 0 ? "accepts writes" : "no leader", JoinText(others, ", "));
    involved.insert(DisplayName(member));
    involved.merge(others);
  }
  if (involved.empty()) return false;
  out.push_back(
      {.check = "split-history",
       .severity = Severity::kCritical,
       .members = {involved.begin(), involved.end()},
       .cause = "Members hold two different histories",
       .evidence = fmt::format(
           "Members went on without the others' data, as after a start on empty or older disks: {}.{}",
           reason, sides),
       .advice =
           "Neither side changes the other's data. Stop the clients, save a snapshot of each side, and keep "
           "one of them: see \"Split history\" in the runbook.",
       .command = commands.Ctl("endpoint status -w table")});
  return true;
}

}  // namespace cairn::kv::diagnosis
