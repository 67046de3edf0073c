// What the production checklist asks for. A cluster that listens only on loopback is exempt, but for its
// audit log and the initial state of several members.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "kv/feature/diagnosis/checks/checks.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

constexpr std::int64_t kScrapeSeconds = 900;

// A plaintext peer port has the finding no-tls.
void CheckOpenPorts(const MemberReport& member, const Commands& commands, Findings& out) {
  const auto& exposure = member.details().exposure();
  const std::string name = DisplayName(member);
  const auto& plaintext = member.details().plaintext_client_listeners();
  std::vector<std::string> open(plaintext.begin(), plaintext.end());
  open.insert(open.end(), exposure.unverified_client_listeners().begin(),
              exposure.unverified_client_listeners().end());
  if (!exposure.auth_enabled() && !open.empty()) {
    out.push_back(
        {.check = "open-store",
         .members = {name},
         .cause = fmt::format("Anybody who reaches {} can read and delete every key", name),
         .summary = "Anybody who reaches a member can read and delete every key",
         .evidence =
             fmt::format("It asks for neither a login nor a certificate on {}.", JoinText(open, ", ")),
         .advice = "Give the clients users, and enable authentication. Or require certificates with "
                   "--trusted-ca-file.",
         .command = fmt::format("{} && {}", commands.Ctl("user add root"), commands.Ctl("auth enable"))});
  }
  if (exposure.unverified_peer_listeners().empty()) return;
  out.push_back({.check = "open-peer-port",
                 .members = {name},
                 .cause = fmt::format("Anybody who reaches the peer port of {} can act as a member", name),
                 .summary = "Anybody who reaches a peer port can act as a member",
                 .evidence = fmt::format("It asks for no certificate on {}.",
                                         JoinText(exposure.unverified_peer_listeners(), ", ")),
                 .advice = "Give the members certificates of one CA, and set --peer-trusted-ca-file.",
                 .command = "cairnctl cert init --help"});
}

void CheckAudit(const Reports& all, const Commands& commands, Findings& out) {
  std::set<std::string> distinct;
  std::vector<std::string> settings;
  for (const MemberReport& member : all) {
    if (!member.details().has_audit()) continue;
    const auto& audit = member.details().audit();
    const std::string name = DisplayName(member);
    const std::string prefixes = audit.prefixes().empty() ? "none" : JoinText(audit.prefixes(), "*, ") + "*";
    distinct.insert(prefixes);
    settings.push_back(fmt::format("{}: {}", name, prefixes));
    if (audit.problem().empty()) continue;
    out.push_back({.check = "audit-failing",
                   .members = {name},
                   .cause = fmt::format("The audit log of {} is incomplete", name),
                   .summary = "Audit logs are incomplete",
                   .evidence = audit.problem() + ".",
                   .advice = "Give its output space, or a reader. Records wait in memory until that is full.",
                   .command = commands.Log(member)});
  }
  if (distinct.size() < 2) return;
  out.push_back(
      {.check = "audit-mismatch",
       .cause = "The members audit different keys",
       .evidence = JoinText(settings, "; ") + ".",
       .advice = "A member records only the requests that it receives. Give all the same --audit-prefix.",
       .command = commands.EndpointStatus()});
}

// Only a note, since the member cannot see that its settings have been changed for the next start.
void CheckInitialState(const Reports& all, const MemberReport& member, const Commands& commands,
                       Findings& out) {
  const bool is_trial = commands.local() || (all.size() == 1 && !member.details().has_exposure());
  if (!member.details().may_found() || member.status().leader() == 0 || is_trial) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = "state-new",
       .severity = Severity::kNote,
       .members = {name},
       .cause = name + " would found an empty cluster if disks were lost",
       .summary = "Members would found an empty cluster if disks were lost",
       .evidence = "The cluster exists, but the member was started with --initial-cluster-state=new.",
       .advice = "Set the state to existing. That needs no restart, but this note stays until the next.",
       .command = commands.ShowSettings(member)});
}

// Only notes: a cluster may trust all its certificates, and be backed up and watched from outside.
void CheckOmissions(const Reports& all, const Commands& commands, Findings& out) {
  const auto any = [&all](auto holds) {
    return std::ranges::any_of(
        all, [&](const MemberReport& each) { return each.has_details() && holds(each.details()); });
  };
  if (!any([](const auto& each) { return each.has_exposure(); })) return;
  if (!any([](const auto& each) { return each.exposure().auth_enabled(); }) &&
      std::ranges::count(out, CheckName("open-store"), &Finding::check) == 0) {
    out.push_back(
        {.check = "no-authentication",
         .severity = Severity::kNote,
         .cause = "Every client that can connect may do everything",
         .evidence = "Authentication is not enabled.",
         .advice = "Give each application a user, and enable it. See docs/getting-started/production.md.",
         .command = commands.Ctl("auth status")});
  }
  if (!any([](const auto& each) { return each.has_backups() || each.has_archive(); })) {
    out.push_back(
        {.check = "no-backups",
         .severity = Severity::kNote,
         .cause = "No member takes backups",
         .evidence =
             "None has --archive or --backup-dir. A job that saves snapshots cannot be seen from here.",
         .advice = "Set one of the two flags, or check that job.",
         .command = "cairnctl snapshot save --help"});
  }
  if (!any([](const auto& each) { return each.exposure().seconds_since_scrape() < kScrapeSeconds; })) {
    out.push_back(
        {.check = "no-monitoring",
         .severity = Severity::kNote,
         .cause = "Nothing collects the members' metrics, so no alert can fire",
         .evidence = fmt::format("No member has served /metrics for {} minutes.", kScrapeSeconds / 60),
         .advice = "Have Prometheus scrape them, and load cairn's rules. See docs/operating/monitoring.md.",
         .command = commands.Ctl("member list -w table")});
  }
}

}  // namespace

void CheckSetup(const Reports& all, const Commands& commands, Findings& out) {
  for (const MemberReport& member : all) {
    if (member.details().has_exposure()) CheckOpenPorts(member, commands, out);
    CheckInitialState(all, member, commands, out);
  }
  CheckAudit(all, commands, out);
  CheckOmissions(all, commands, out);
}

}  // namespace cairn::kv::diagnosis
