#include "kv/diagnosis/rules.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <vector>

#include "kv/diagnosis/history.h"
#include "kv/diagnosis/local_commands.h"
#include "kv/diagnosis/reports.h"

namespace cairn::kv::diagnosis {
namespace {

using cairn::v1::MemberDetails;
using cairn::v1::MemberReport;

constexpr std::uint64_t kChurnChanges = 4;  // A rolling restart of three members causes up to three.
constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kExpiryWarningDays = 30;
constexpr char kStatusCommand[] = "cairnctl endpoint status --cluster -w table";
constexpr char kLogCommand[] = "journalctl -u cairnd -n 50";
constexpr char kDiskCommand[] = "iostat -x 1 5";

enum class Severity : std::uint8_t { kCritical, kWarning, kNote };

struct Finding {
  std::string check = {};
  Severity severity = Severity::kWarning;
  std::vector<std::string> members = {};
  std::string cause = {};
  std::string evidence = {};
  std::string advice = {};
  std::string command = {};
};
using Findings = std::vector<Finding>;

cairn::v1::DiagnosisFinding ToMessage(const Finding& finding) {
  constexpr const char* kNames[] = {"critical", "warning", "note"};
  cairn::v1::DiagnosisFinding message;
  message.set_check(finding.check);
  message.set_severity(kNames[static_cast<int>(finding.severity)]);
  message.mutable_members()->Assign(finding.members.begin(), finding.members.end());
  message.set_cause(finding.cause);
  message.set_evidence(finding.evidence);
  message.set_advice(finding.advice);
  message.set_command(finding.command);
  return message;
}

std::string Mebibytes(auto bytes) {
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

const MemberDetails::Link* LinkOf(const MemberReport& from, const MemberReport& to) {
  for (const auto& link : from.details().links()) {
    if (link.to() == to.member().id()) return &link;
  }
  return nullptr;
}

bool IsRunning(const Reports& all, const MemberReport& member) {
  return member.has_version() || member.has_status() ||
         std::ranges::any_of(all, [&](const MemberReport& other) {
           const auto* const link = LinkOf(other, member);
           return link != nullptr && link->error().empty();
         });
}

// Every version lists the cluster's alarms in its status. A lagging member may list some that have ended.
bool HasStatusError(const Reports& all, const std::string& part) {
  const auto newest = std::ranges::max_element(
      all, {}, [](const MemberReport& each) { return each.status().raftappliedindex(); });
  return std::ranges::any_of(newest->status().errors(),
                             [&](const std::string& error) { return error.find(part) != std::string::npos; });
}

std::string QuorumEvidence(const Reports& all) {
  const auto voters = std::ranges::count_if(all, &MemberReport::voter);
  const auto running = std::ranges::count_if(
      all, [&](const MemberReport& each) { return each.voter() && IsRunning(all, each); });
  return fmt::format("No member that reported knows a leader. Voters that respond: {} of {}; a quorum is {}.",
                     running, voters, voters / 2 + 1);
}

void CheckReachable(const Reports& all, const MemberReport& member, Findings& out) {
  const std::string name = DisplayName(member);
  if (!IsRunning(all, member)) {
    out.push_back({.check = "member-unreachable",
                   .members = {name},
                   .cause = name + (member.member().name().empty() ? " was added but has not started"
                                                                   : " does not respond"),
                   .evidence = member.error(),
                   .advice = fmt::format("Check the process and the network on its host. If its data is "
                                         "lost, run `cairnctl member replace {:x} PEER-URL`.",
                                         member.member().id()),
                   .command = "systemctl status cairnd"});
  } else if (!member.has_details()) {
    out.push_back(
        {.check = "incomplete",
         .severity = Severity::kNote,
         .members = {name},
         .cause = name + " was only partly checked",
         .evidence = member.error().empty() ? "Its version does not report diagnostics." : member.error(),
         .advice = "See its /metrics for disk latency, elections, peers, certificates and watchers.",
         .command = kStatusCommand});
  }
}

void CheckLinks(const MemberReport& a, const MemberReport& b, Findings& out) {
  const auto* const forward = LinkOf(a, b);
  const auto* const back = LinkOf(b, a);
  const auto fails = [](const auto* link) { return link != nullptr && !link->error().empty(); };
  const auto lacks_stream = [](const auto* link) { return link != nullptr && !link->stream(); };
  if (fails(back) && !fails(forward)) return CheckLinks(b, a, out);
  const bool no_stream = lacks_stream(forward) || lacks_stream(back);
  const std::string from = DisplayName(a);
  const std::string to = DisplayName(b);
  if (fails(forward)) {
    const bool one_way = back != nullptr && !fails(back);
    out.push_back(
        {.check = one_way ? "one-way-partition" : "partition",
         .members = {from, to},
         .cause = one_way ? fmt::format("{0} cannot connect to {1}, but {1} can connect to {0}", from, to)
                  : fails(back)
                      ? fmt::format("{} and {} are running but cannot connect to each other", from, to)
                      : fmt::format("{} cannot connect to {}, which is running", from, to),
         .evidence = fmt::format("{} to {}. Their Raft stream is {}.", from, forward->error(),
                                 no_stream ? "down" : "up"),
         .advice = fmt::format(
             "Check the peer URLs, and the firewall, routes and peer certificates on both hosts.{}",
             one_way ? "" : " Packet loss in one direction has this effect too."),
         .command = "cairnctl member list -w table"});
  } else if (no_stream) {
    out.push_back({.check = "partition",
                   .members = {from, to},
                   .cause = fmt::format("{} and {} have no Raft stream", from, to),
                   .evidence = "The peer port responds, but the handshake has not completed.",
                   .advice = "Unless one has just started, their logs say why one rejects the other.",
                   .command = kLogCommand});
  }
}

// Compares with an earlier commit index, since reports are not taken at the same moment.
void CheckLag(const Reports& all, const MemberReport& member, Findings& out) {
  if (!member.has_status()) return;
  std::uint64_t due = 0;
  std::uint64_t reached = member.status().raftappliedindex();
  for (const MemberReport& other : all) {
    due = std::max(due, other.details().earlier_commit());
    const auto* const link = LinkOf(other, member);
    if (link != nullptr && link->match() > 0) reached = std::min(reached, link->match());
  }
  if (reached >= due) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = "lagging-member",
       .members = {name},
       .cause = fmt::format("{} is more than {} s behind", name, kLagWindow.count()),
       .evidence = fmt::format("It has stored and applied entry {}; entry {} was committed {} s ago.",
                               reached, due, kLagWindow.count()),
       .advice = "See whether its index advances. If it does not catch up, check its disk, CPU and link to "
                 "the leader.",
       .command = kStatusCommand});
}

void CheckDiskLatency(const MemberReport& member, Findings& out) {
  const MemberDetails& details = member.details();
  const bool slow = details.slow_log_writes() >= std::max<std::uint64_t>(3, details.log_writes() / 10);
  if (!slow && !details.disk_stalled()) return;
  const std::string name = DisplayName(member);
  Finding finding{.check = "slow-disk",
                  .members = {name},
                  .advice = "Look for other load on that disk, or put --wal-dir on a faster one.",
                  .command = kDiskCommand};
  if (details.disk_stalled()) {
    finding.severity = Severity::kCritical;
    finding.cause = fmt::format("The disk of {} is stalled", name);
    finding.evidence = "A log write has not returned for several election timeouts.";
  } else {
    finding.cause = fmt::format("The disk of {} is slow", name);
    finding.evidence = fmt::format(
        "{} of {} log writes in the last {} s took over {} ms; the mean is {:.0f} ms.",
        details.slow_log_writes(), details.log_writes(), kDiskWindow.count(), kSlowLogWrite.count(),
        1000 * details.log_write_seconds() / static_cast<double>(details.log_writes()));
  }
  if (member.status().leader() == member.member().id())
    finding.advice += " It is the leader: consider `cairnctl move-leader`.";
  out.push_back(std::move(finding));
}

void CheckSpace(const Reports& all, const MemberReport& member, Findings& out) {
  const auto is_low = [&](const MemberReport& each) {
    return HasStatusError(all, fmt::format("memberID:{} low on disk space", each.member().id()));
  };
  const std::string name = DisplayName(member);
  if (is_low(member)) {
    const auto low_voters =
        std::ranges::count_if(all, [&](const MemberReport& each) { return each.voter() && is_low(each); });
    const bool rejected = 2 * low_voters >= std::ranges::count_if(all, &MemberReport::voter);
    out.push_back(
        {.check = "full-disk",
         .severity = rejected ? Severity::kCritical : Severity::kWarning,
         .members = {name},
         .cause =
             fmt::format("The disk of {} is nearly full{}", name, rejected ? ", and puts are rejected" : ""),
         .evidence =
             fmt::format("Free space is below --disk-low-bytes{}.",
                         member.has_details() ? ": " + Mebibytes(member.details().disk_free_bytes()) : ""),
         .advice = "Free space on its host, or delete keys and discard their history.",
         .command = fmt::format(
             "cairnctl compaction --physical {}",
             member.has_status() ? fmt::to_string(member.status().header().revision()) : "REVISION")});
  }
  const std::int64_t quota = member.details().quota_bytes();
  if (quota > 0 && member.status().dbsize() >= quota / 5 * 4) {
    out.push_back(
        {.check = "quota",
         .members = {name},
         .cause = fmt::format("The store of {} uses over 80 % of its quota", name),
         .evidence = fmt::format("{} of {}.", Mebibytes(member.status().dbsize()), Mebibytes(quota)),
         .advice = "Raise --quota-backend-bytes, or delete keys, compact the history and defragment.",
         .command = "cairnctl defrag --cluster"});
  }
}

void CheckAlarms(const Reports& all, Findings& out) {
  const auto raised = [&](const std::string& type) {
    Finding finding{.check = "alarm", .severity = Severity::kCritical};
    for (const MemberReport& member : all) {
      if (HasStatusError(all, fmt::format("memberID:{} alarm:{}", member.member().id(), type)))
        finding.members.push_back(DisplayName(member));
    }
    finding.evidence = finding.members.empty()
                           ? "Raised for the cluster."
                           : fmt::format("Raised for {}.", fmt::join(finding.members, ", "));
    return finding;
  };
  if (HasStatusError(all, "alarm:NOSPACE")) {
    Finding& finding = out.emplace_back(raised("NOSPACE"));
    finding.cause = "The NOSPACE alarm is active, and puts are rejected";
    finding.advice = "Compact and defragment, or raise --quota-backend-bytes. Then disarm the alarm.";
    finding.command = "cairnctl alarm disarm";
  }
  if (HasStatusError(all, "alarm:CORRUPT")) {
    Finding& finding = out.emplace_back(raised("CORRUPT"));
    finding.cause = "The CORRUPT alarm is active";
    finding.advice =
        "A member that repairs itself clears its alarm; its log says what it waits for. Otherwise find the "
        "members that agree, and replace the others.";
    finding.command = "cairnctl check --cluster";
  }
}

void CheckCorruption(const MemberReport& member, Findings& out) {
  if (member.details().corruption().empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "corruption",
                 .severity = Severity::kCritical,
                 .members = {name},
                 .cause = name + " found its data corrupt and is quarantined",
                 .evidence = member.details().corruption(),
                 .advice = member.details().repairs().enabled()
                               ? "It repairs itself once the others form a healthy majority; its log says "
                                 "what it waits for. Replace it only if that fails."
                               : "Replace it. If it is the only member, restore a backup.",
                 .command = fmt::format("cairnctl member replace {:x} PEER-URL", member.member().id())});
}

void CheckRepairs(const MemberReport& member, Findings& out) {
  constexpr std::int64_t kReportedSeconds = 86400;
  const auto& repairs = member.details().repairs();
  if (repairs.cause().empty() || repairs.seconds_since_attempt() > kReportedSeconds) return;
  if (!repairs.backoff() && !member.details().corruption().empty()) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = repairs.backoff() ? "repeated-repairs" : "self-repair",
       .severity = repairs.backoff() ? Severity::kWarning : Severity::kNote,
       .members = {name},
       .cause = repairs.backoff() ? fmt::format("{} began {} repairs in a row, and delays the next", name,
                                                repairs.recent_attempts())
                                  : name + " repaired itself",
       .evidence = fmt::format("{} s ago: {}. Repairs completed: {}.", repairs.seconds_since_attempt(),
                               repairs.cause(), repairs.completed()),
       .advice = "Check the disk and the memory of its host.",
       .command = "journalctl --dmesg --priority=warning"});
}

void CheckElections(const Reports& all, Findings& out) {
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
       .command = "journalctl -u cairnd --since -10min"});
}

void CheckVersions(const Reports& all, Findings& out) {
  std::map<std::string, std::vector<std::string>> by_version;
  for (const MemberReport& member : all) {
    if (!member.has_version()) continue;
    const auto& version = member.version();
    by_version[version.server().empty() ? "an older build"
                                        : fmt::format("{} ({})", version.server(), version.commit())]
        .push_back(DisplayName(member));
  }
  if (by_version.size() < 2) return;
  std::vector<std::string> groups;
  for (const auto& [version, names] : by_version)
    groups.push_back(fmt::format("{}: {}", fmt::join(names, ", "), version));
  out.push_back({.check = "mixed-versions",
                 .cause = "The members run different versions",
                 .evidence = fmt::format("{}.", fmt::join(groups, "; ")),
                 .advice = "Finish the upgrade, one member at a time.",
                 .command = "cairnctl endpoint status --cluster --versions -w table"});
}

void CheckCertificates(const MemberReport& member, Findings& out) {
  const std::string name = DisplayName(member);
  for (const auto& certificate : member.details().certificates()) {
    if (certificate.seconds_left() >= kExpiryWarningDays * kDaySeconds) continue;
    const bool expired = certificate.seconds_left() <= 0;
    const std::int64_t days = certificate.seconds_left() / kDaySeconds + 1;
    out.push_back({.check = "certificate-expiry",
                   .severity = expired ? Severity::kCritical : Severity::kWarning,
                   .members = {name},
                   .cause = fmt::format("A certificate of {} {}", name,
                                        expired     ? "has expired"
                                        : days == 1 ? "expires within a day"
                                                    : fmt::format("expires within {} days", days)),
                   .evidence = fmt::format(
                       "{} is valid until {}.", certificate.file(),
                       absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixSeconds(certificate.expiry()),
                                        absl::UTCTimeZone())),
                   .advice = "Replace the file with a renewed one. The member reloads it without a restart.",
                   .command = "openssl x509 -noout -subject -issuer -enddate -in FILE"});
  }
  if (member.details().failing_tls_reloads().empty()) return;
  out.push_back({.check = "tls-reload",
                 .members = {name},
                 .cause = name + " cannot reload its TLS files",
                 .evidence = fmt::format("The previous {} credentials are still in use.",
                                         fmt::join(member.details().failing_tls_reloads(), " and ")),
                 .advice = "Correct the files before its next restart. Its log names the error.",
                 .command = kLogCommand});
}

void CheckListeners(const MemberReport& member, Findings& out) {
  std::vector<std::string> listeners;
  for (const std::string& address : member.details().plaintext_client_listeners())
    listeners.push_back("clients on " + address);
  for (const std::string& address : member.details().plaintext_peer_listeners())
    listeners.push_back("peers on " + address);
  if (listeners.empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "no-tls",
                 .members = {name},
                 .cause = name + " accepts network connections without TLS",
                 .evidence = fmt::format("It listens for {}.", fmt::join(listeners, ", ")),
                 .advice = "Create certificates and use https:// URLs, or listen on loopback only.",
                 .command = "cairnctl cert init --help"});
}

void CheckWatchers(const MemberReport& member, Findings& out) {
  if (member.details().slow_watchers() == 0) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "slow-watchers",
                 .members = {name},
                 .cause = fmt::format("Watchers on {} do not keep up", name),
                 .evidence = fmt::format("Watchers that stay behind the current revision: {} of {}.",
                                         member.details().slow_watchers(), member.details().watchers()),
                 .advice = "Look for a stalled client among its connections. A compaction past a watcher's "
                           "revision cancels the watch.",
                 .command = "ss -tni state established"});
}

}  // namespace

cairn::v1::DiagnosisFinding NoQuorum(const std::string& evidence) {
  return ToMessage({.check = "no-quorum",
                    .severity = Severity::kCritical,
                    .cause = "There is no quorum: writes and linearizable reads fail",
                    .evidence = evidence,
                    .advice = "Ask another member too, in case only this one is cut off. Start or reconnect "
                              "the missing voters. If a majority is lost for good, see "
                              "\"Recover from lost quorum\" in the runbook.",
                    .command = "systemctl start cairnd"});
}

cairn::v1::DiagnosisFinding EndpointUnreachable(const std::string& endpoint, const std::string& error) {
  return ToMessage(
      {.check = "endpoint-unreachable",
       .cause = fmt::format("The endpoint {} does not serve this client", endpoint),
       .evidence = error,
       .advice = "Compare it with the members' client URLs, and check the firewall and certificates.",
       .command = "cairnctl member list -w table"});
}

void Evaluate(cairn::v1::DiagnoseResponse& cluster) {
  cluster.clear_findings();
  const Reports& all = cluster.members();
  if (all.empty()) return;
  if (std::ranges::all_of(all, [](const MemberReport& each) { return each.status().leader() == 0; })) {
    *cluster.add_findings() = NoQuorum(QuorumEvidence(all));
  }
  Findings findings;
  CheckAlarms(all, findings);
  for (int i = 0; i < all.size(); ++i) {
    CheckReachable(all, all[i], findings);
    for (int j = 0; j < i; ++j) {
      if (IsRunning(all, all[j]) && IsRunning(all, all[i])) CheckLinks(all[j], all[i], findings);
    }
  }
  for (const MemberReport& member : all) {
    CheckCorruption(member, findings);
    CheckRepairs(member, findings);
    CheckDiskLatency(member, findings);
    CheckSpace(all, member, findings);
    CheckLag(all, member, findings);
    CheckWatchers(member, findings);
    CheckCertificates(member, findings);
    CheckListeners(member, findings);
  }
  CheckElections(all, findings);
  CheckVersions(all, findings);
  for (const Severity severity : {Severity::kCritical, Severity::kWarning, Severity::kNote}) {
    for (const Finding& finding : findings) {
      if (finding.severity == severity) *cluster.add_findings() = ToMessage(finding);
    }
  }
  UseLocalClusterCommands(cluster);
}

bool IsHealthy(const cairn::v1::DiagnoseResponse& cluster) {
  return std::ranges::all_of(cluster.findings(),
                             [](const auto& finding) { return finding.severity() == "note"; });
}

}  // namespace cairn::kv::diagnosis
