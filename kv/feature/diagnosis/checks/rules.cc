#include "kv/feature/diagnosis/checks/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/feature/diagnosis/checks/history.h"
#include "kv/feature/diagnosis/checks/tolerance.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

constexpr std::uint64_t kChurnChanges = 4;  // A rolling restart of three members causes up to three.

void CheckElections(const Reports& all, const Commands& commands, Findings& out) {
  const auto most = std::ranges::max_element(
      all, {}, [](const MemberReport& each) { return each.details().leader_changes(); });
  if (most->details().leader_changes() < kChurnChanges) return;
  out.push_back(
      {.check = "election-churn",
       .cause = "The leader changes often",
       .evidence =
           fmt::format("{} saw {} leader changes in the last {} minutes; the term is {}.", DisplayName(*most),
                       most->details().leader_changes(), kChurnWindow.count(), most->status().raftterm()),
       .advice =
           "Look for restarts, CPU starvation and packet loss. On a slow network, raise --election-timeout.",
       .command = commands.Log(*most)});
}

void CheckVersions(const Reports& all, const Commands& commands, Findings& out) {
  std::map<std::string, std::vector<std::string>> by_version;
  for (const MemberReport& member : all) {
    if (!member.has_version()) continue;
    const auto& version = member.version();
    by_version[version.server().empty() ? "not cairn"
                                        : fmt::format("{} ({})", ReleaseOf(member), version.commit())]
        .push_back(DisplayName(member));
  }
  if (by_version.size() < 2) return;
  std::vector<std::string> groups;
  for (const auto& [version, names] : by_version)
    groups.push_back(fmt::format("{}: {}", JoinText(names, ", "), version));
  out.push_back({.check = "mixed-versions",
                 .cause = "The members run different versions",
                 .evidence = fmt::format("{}.", JoinText(groups, "; ")),
                 .advice = "Upgrade the remaining members, one at a time.",
                 .command = commands.Ctl("endpoint status --cluster --versions -w table")});
}

void CheckWatchers(const MemberReport& member, Findings& out) {
  if (member.details().slow_watchers() == 0) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "slow-watchers",
                 .members = {name},
                 .cause = fmt::format("Watchers on {} do not keep up", name),
                 .summary = "Watchers do not keep up",
                 .evidence = fmt::format("Watchers that stay behind the current revision: {} of {}.{}",
                                         member.details().slow_watchers(), member.details().watchers(),
                                         WatchLagEvidence(member)),
                 .advice = "Look for a stalled client among its connections. A compaction past a watcher's "
                           "revision cancels the watch.",
                 .command = "ss -tni state established"});
}

void CheckClock(const MemberReport& member, Findings& out) {
  if (member.details().clock_problem().empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "clock-differs",
                 .members = {name},
                 .cause = fmt::format("The clock of {} differs from those of its peers", name),
                 .summary = "The members' clocks differ",
                 .evidence = fmt::format("It says: {}.", member.details().clock_problem()),
                 .advice = "Synchronize the hosts' clocks. JWTs and certificates depend on them too.",
                 .command = "timedatectl status"});
}

// Only a note: most clients log in again after such a rejection, and keep their leases.
void CheckRenewals(const MemberReport& member, Findings& out) {
  if (member.details().unauthenticated_renewals() == 0) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = "lease-renewal-rejected",
       .severity = Severity::kNote,
       .members = {name},
       .cause = name + " rejects lease renewals that lack a valid login",
       .summary = "Members reject lease renewals that lack a valid login",
       .evidence = fmt::format("Renewals with a missing or expired token in the last {} minutes: {}.",
                               kRenewalWindow.count(), member.details().unauthenticated_renewals()),
       .advice = "Patroni before 4.1.1 does not log in again, and demotes its primary. Upgrade such clients, "
                 "or start every member with --anonymous-lease-renewal. --audit-log records their addresses.",
       .command = "patroni --version"});
}

void CheckEndpoints(const Reports& all, const ClientView& client, const Commands& commands, Findings& out) {
  // Otherwise a finding about a member explains the endpoints that failed.
  if (!std::ranges::all_of(all, &MemberReport::has_status)) return;
  const bool expiry_reported = std::ranges::any_of(all, HasExpiredCertificate);
  for (const auto& endpoint : client.failed_endpoints) {
    if (endpoint.certificate && endpoint.certificate->seconds_left() <= 0) {
      if (!expiry_reported) out.push_back(CertificateExpiry(endpoint.name, *endpoint.certificate, commands));
    } else if (!all.empty()) {
      out.push_back(
          {.check = "endpoint-unreachable",
           .cause = fmt::format("The endpoint {} does not serve this client", endpoint.name),
           .evidence = endpoint.error,
           .advice = "Compare it with the members' client URLs, and check the firewall and certificates.",
           .command = commands.Ctl("member list -w table")});
    }
  }
}

void CheckLoginQuorum(const ClientView& client, const Commands& commands, Findings& out) {
  const auto found =
      std::ranges::find(client.failed_endpoints, "etcdserver: no leader", &ClientView::FailedEndpoint::error);
  if (found == client.failed_endpoints.end()) return;
  out.push_back(
      NoQuorum(fmt::format("{} knows no leader. A password login needs one, so nothing else was checked; a "
                           "client certificate does not.",
                           found->name),
               commands));
}

}  // namespace

void Evaluate(cairn::v1::DiagnoseResponse& cluster, const ClientView& client) {
  const Reports& all = cluster.members();
  const Commands commands(all, client.flags);
  *cluster.mutable_quotas() = ClusterQuotas(all);
  Findings findings;
  if (all.empty()) {
    CheckLoginQuorum(client, commands, findings);
  } else {
    CheckConnectivity(all, commands, findings);
    CheckDeclaredSize(all, commands, findings);
    CheckStrangers(all, commands, findings);
    CheckPlacement(all, commands, findings);
    CheckReplaceable(all, commands, findings);
    for (const MemberReport& member : all) CheckProgress(all, member, commands, findings);
    CheckSpace(all, commands, findings);
    CheckPrefixQuotas(all, cluster.quotas(), commands, findings);
    CheckStorage(all, commands, findings);
    CheckArchive(all, commands, findings);
    CheckTls(all, commands, findings);
    CheckSetup(all, commands, findings);
    for (const MemberReport& member : all) CheckWatchers(member, findings);
    for (const MemberReport& member : all) CheckOverload(member, commands, findings);
    for (const MemberReport& member : all) CheckSharedLimits(member, commands, findings);
    for (const MemberReport& member : all) CheckTakeover(member, commands, findings);
    for (const MemberReport& member : all) CheckClock(member, findings);
    CheckElections(all, commands, findings);
    CheckVersions(all, commands, findings);
    for (const MemberReport& member : all) CheckRenewals(member, findings);
  }
  CheckEndpoints(all, client, commands, findings);
  SetFindings(findings, cluster);
  *cluster.mutable_load() = ClusterLoad(all);
  cluster.set_failure_tolerance(FailureTolerance(all));
}

bool IsHealthy(const cairn::v1::DiagnoseResponse& cluster) {
  return std::ranges::all_of(cluster.findings(),
                             [](const auto& finding) { return finding.severity() == "note"; });
}

}  // namespace cairn::kv::diagnosis
