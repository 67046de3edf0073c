// Quorum, members that do not take part, peer links, placement, lag and slow progress.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/feature/diagnosis/checks/history.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

void CheckQuorum(const Reports& all, const Commands& commands, Findings& out) {
  if (std::ranges::any_of(all, [](const MemberReport& each) { return each.status().leader() != 0; })) return;
  const auto count = [&](auto holds) {
    return std::ranges::count_if(all, [&](const MemberReport& each) { return each.voter() && holds(each); });
  };
  const auto voters = std::ranges::count_if(all, &MemberReport::voter);
  const auto quorum = voters / 2 + 1;
  const auto running = count([&](const MemberReport& each) { return IsListening(all, each); });
  Finding& finding = out.emplace_back(NoQuorum(
      fmt::format("No member that reported knows a leader. Voters that respond: {} of {}; a quorum is {}.",
                  running, voters, quorum),
      commands));
  finding.evidence += BestSurvivorEvidence(all);
  if (count([&](const MemberReport& each) { return !HasLostData(all, each); }) < quorum) {
    finding.advice = "Too many voters have lost their data. See \"Recover from lost quorum\" in the runbook.";
    finding.command = commands.Ctl("endpoint status -w table");
  } else if (running >= quorum && LacksCommittedEntries(all)) {
    finding.advice =
        "Every member that responds lacks committed entries, so none can be elected: their disks are empty "
        "or older copies. Start a member that has the data. If none is left, see \"Recover from lost "
        "quorum\" in the runbook. If all are empty and you want an empty cluster, stop them and empty their "
        "directories again.";
    finding.command = commands.Ctl("endpoint status -w table");
  } else if (running >= quorum) {
    finding.advice =
        "Enough voters run, so the other findings name the cause. Without any, an election is in progress.";
    finding.command = commands.Ctl("endpoint status -w table");
  }
}

void CheckReachable(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (member.has_details() || HasExpiredCertificate(member) || HasLostData(all, member)) return;
  const std::string name = DisplayName(member);
  Finding finding{.check = "member-unreachable", .members = {name}, .evidence = member.error()};
  // A member with an expired certificate cannot call any other.
  if (IsRunning(all, member) ||
      (member.has_presented_certificate() && std::ranges::any_of(all, [](const MemberReport& each) {
         return each.has_details() && HasExpiredCertificate(each);
       }))) {
    finding.check = "incomplete";
    finding.severity = Severity::kNote;
    finding.cause = name + " was only partly checked";
    finding.summary = "Members were only partly checked";
    if (finding.evidence.empty()) finding.evidence = "Its version does not report diagnostics.";
    finding.advice = "See its /metrics for disk latency, elections, peers, certificates and watchers.";
    finding.command = commands.EndpointStatus();
  } else if (member.has_presented_certificate()) {
    finding.cause = name + " runs, but TLS connections to it fail";
    finding.summary = "Members run, but TLS connections to them fail";
    finding.advice =
        "Its certificate has not expired. Check the CA and the names in it, its own CA file, and the clocks.";
    finding.command = commands.Log(member);
  } else {
    const bool started = !member.member().name().empty();
    const bool stopped = !started || member.error().contains("Connection refused");
    finding.cause = name + (started ? " does not respond" : " was added but has not started");
    finding.summary = started ? "Members do not respond" : "Members were added but have not started";
    // A process without a Node rejects calls. If it waits for lost data, a restart could found an empty
    // cluster.
    const std::string_view if_it_runs = FailsCallsAtOnce(all, member)
                                            ? "If it runs, its log says what it waits for."
                                            : "Restart a process that hangs.";
    finding.advice = stopped ? "Start the member. If it exits, its log says why."
                             : fmt::format("Check the network and the process on its host. {}", if_it_runs);
    if (started && HasQuorumWithout(all, member)) {
      const std::string replace = commands.ReplaceStopped(member);
      finding.member_advice =
          replace.empty() ? fmt::format("If the data of {} is lost, it replaces itself once it runs.", name)
                          : fmt::format("Only if the data of {} is lost, run `{}`.", name, replace);
    }
    finding.command = stopped ? commands.Start(member) : commands.ServiceStatus(member);
  }
  out.push_back(std::move(finding));
}

void CheckDataLost(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (!HasLostData(all, member)) return;
  const std::string name = DisplayName(member);
  auto [advice, command] = commands.Replace(member);
  out.push_back(
      {.check = "data-lost",
       .severity = Severity::kCritical,
       .members = {name},
       .cause = name + " has lost its data",
       .summary = "Members have lost their data",
       .evidence = HasNewDataDirectory(all, member)
                       ? "It started on another data directory than the one its peers know, so they "
                         "reject it: it has forgotten its votes and log entries."
                       : "Its log lacks entries that it had acknowledged: an old copy of its "
                         "directory was put back, or its disk ignores fdatasync.",
       .advice = std::move(advice),
       .command = std::move(command)});
}

void CheckLinks(const MemberReport& a, const MemberReport& b, const Commands& commands, Findings& out) {
  const auto* const forward = LinkOf(a, b);
  const auto* const back = LinkOf(b, a);
  const auto fails = [](const auto* link) { return link != nullptr && !link->error().empty(); };
  const auto lacks_stream = [](const auto* link) { return link != nullptr && !link->stream(); };
  if (fails(back) && !fails(forward)) return CheckLinks(b, a, commands, out);
  const bool no_stream = lacks_stream(forward) || lacks_stream(back);
  const std::string from = DisplayName(a);
  const std::string to = DisplayName(b);
  if (fails(forward) && !no_stream && forward->timed_out() && (!fails(back) || back->timed_out())) {
    out.push_back({.check = "slow-connection",
                   .members = {from, to},
                   .cause = fmt::format("{} and {} replicate, but a new connection timed out", from, to),
                   .summary = "Members replicate, but new connections between them time out",
                   .evidence = fmt::format("{} to {}. Their Raft stream is up.", from, forward->error()),
                   .advice = "Check the CPU of both members, and that no firewall drops new connections.",
                   .command = commands.Ctl("member list -w table")});
  } else if (fails(forward)) {
    const bool one_way = back != nullptr && !fails(back);
    out.push_back(
        {.check = one_way ? CheckName("one-way-partition") : CheckName("partition"),
         .members = {from, to},
         .cause = one_way ? fmt::format("{0} cannot connect to {1}, but {1} can connect to {0}", from, to)
                  : fails(back)
                      ? fmt::format("{} and {} are running but cannot connect to each other", from, to)
                      : fmt::format("{} cannot connect to {}, which is running", from, to),
         .summary = one_way ? "Members can connect in one direction only"
                            : "Members are running but cannot connect to each other",
         .evidence = fmt::format("{} to {}. Their Raft stream is {}.", from, forward->error(),
                                 no_stream ? "down" : "up"),
         .advice = fmt::format(
             "Check the peer URLs, and the firewall, routes and peer certificates on both hosts.{}",
             one_way ? "" : " Packet loss in one direction has this effect too."),
         .command = commands.Ctl("member list -w table")});
  } else if (no_stream) {
    out.push_back({.check = "partition",
                   .members = {from, to},
                   .cause = fmt::format("{} and {} have no Raft stream", from, to),
                   .summary = "Members have no Raft stream",
                   .evidence = "The peer port responds, but the handshake has not completed.",
                   .advice = "Unless one has just started, their logs say why one rejects the other.",
                   .command = commands.Log(a)});
  }
}

void CheckLag(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (!member.has_status()) return;
  const auto [reached, due] = LagOf(all, member);
  if (reached >= due) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = "lagging-member",
       .members = {name},
       .cause = fmt::format("{} is more than {} s behind", name, kLagWindow.count()),
       .summary = fmt::format("Members are more than {} s behind", kLagWindow.count()),
       .evidence = fmt::format("It has stored and applied entry {}; entry {} was committed {} s ago.",
                               reached, due, kLagWindow.count()),
       .advice = "See whether its index advances. If it does not catch up, check its disk, CPU and link to "
                 "the leader.",
       .command = commands.EndpointStatus()});
}

}  // namespace

Finding NoQuorum(const std::string& evidence, const Commands& commands) {
  return {.check = "no-quorum",
          .severity = Severity::kCritical,
          .cause = "There is no quorum: writes and linearizable reads fail",
          .evidence = evidence,
          .advice =
              "Ask another member too, in case only this one is cut off. Start or reconnect the missing "
              "voters. If a majority is lost for good, see \"Recover from lost quorum\" in the runbook.",
          .command = commands.StartMissingMembers()};
}

void CheckConnectivity(const Reports& all, const Commands& commands, Findings& out) {
  // The other findings would advise replacing the members of either side.
  if (CheckSplitHistory(all, commands, out)) return;
  CheckQuorum(all, commands, out);
  // Lost data and expired certificates explain failing links and lag, and have their own findings.
  const auto is_unexplained = [&](const MemberReport& member) {
    return IsRunning(all, member) && !HasLostData(all, member) && !HasExpiredCertificate(member);
  };
  for (int i = 0; i < all.size(); ++i) {
    if (CheckRejoining(all, all[i], commands, out)) continue;
    CheckReachable(all, all[i], commands, out);
    CheckDataLost(all, all[i], commands, out);
    for (int j = 0; j < i; ++j) {
      if (is_unexplained(all[j]) && is_unexplained(all[i])) CheckLinks(all[j], all[i], commands, out);
    }
  }
  // No member can catch up without a leader, and that has its own finding.
  if (std::ranges::any_of(out, [](const Finding& finding) { return finding.check == "no-quorum"; })) return;
  for (const MemberReport& member : all) {
    if (is_unexplained(member)) CheckLag(all, member, commands, out);
  }
}

void CheckPlacement(const Reports& all, const Commands& commands, Findings& out) {
  const auto voters = std::ranges::count_if(all, &MemberReport::voter);
  if (voters < 3) return;  // Fewer voters survive no failure, wherever they run.
  for (const std::string_view kind : {"node", "zone"}) {
    std::map<std::string, std::vector<std::string>> places;
    for (const MemberReport& member : all) {
      const std::string& place = kind == "node" ? member.details().node() : member.details().zone();
      if (member.voter() && !place.empty()) places[place].push_back(DisplayName(member));
    }
    for (const auto& [place, names] : places) {
      if (2 * std::ssize(names) < voters) continue;
      out.push_back(
          {.check = "shared-failure-domain",
           .members = names,
           .cause = fmt::format("The loss of one {} would take the quorum with it", kind),
           .evidence = fmt::format("{} of {} voters share the {} {}: {}.", names.size(), voters, kind, place,
                                   JoinText(names, ", ")),
           .advice = fmt::format("Move one member at a time to a {} of its own.", kind),
           .command = commands.in_kubernetes() ? commands.ListProcesses() : commands.EndpointStatus()});
      return;  // Members that share a node also share its zone.
    }
  }
}

void CheckProgress(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  if (member.details().disk_stalled()) return;  // A stalled disk has its own finding.
  std::string symptom = member.details().symptom();
  bool degraded = member.details().degraded();
  for (const MemberReport& other : all) {
    const auto* const link = LinkOf(other, member);
    if (member.has_details() || link == nullptr || link->degradation().empty()) continue;
    symptom = link->degradation();
    degraded = true;
  }
  if (symptom.empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = degraded ? CheckName("member-degraded") : CheckName("slow-progress"),
                 .severity = degraded ? Severity::kCritical : Severity::kWarning,
                 .members = {name},
                 .cause = name + (degraded ? " is degraded: it does not lead, and is not ready"
                                           : " is stalled or slow, but the others are no better"),
                 .summary = degraded ? "Members are degraded" : "Members are stalled or slow",
                 .evidence = fmt::format("On {}, {}.", name, symptom),
                 .advice = "Check its volumes, its CPU limit and the other load on its host. It recovers by "
                           "itself once the cause is gone.",
                 .command = commands.Log(member)});
}

}  // namespace cairn::kv::diagnosis
