#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "cmd/cairnctl/commands/migrate_check/checks.h"
#include "kv/etcd/compare/choice.h"

namespace cairn::ctl {
namespace {

constexpr kv::etcd::compare::Series kOldestEtcd = {3, 4};
constexpr kv::etcd::compare::Series kNewestEtcd = {3, 7};

void CheckEtcdDifferences(Readiness& report) {
  if (!report.comparison.differ()) return;
  report.findings.push_back(
      {.check = "members-differ",
       .severity = MigrationFinding::Severity::kCritical,
       .cause = "etcd's members differ, " + report.comparison.Describe(),
       .advice = fmt::format("Save a snapshot of each member. A swap takes the majority's data, and needs "
                             "--trust-etcd-member if there is none. A live takeover needs {}.",
                             kv::etcd::compare::DescribeChoices(report.cluster, report.comparison))});
}

void CheckEtcdEndpoints(Readiness& report) {
  for (const std::string& cause : kv::etcd::compare::DescribeLeftOut(report.cluster)) {
    report.findings.push_back(
        {.check = "not-compared",
         .cause = cause,
         .advice = "Start every member, and give a URL of each to --endpoints and --follow-etcd."});
  }
  for (const kv::etcd::compare::GivenEndpoint& endpoint : report.cluster.endpoints) {
    if (!endpoint.failure.ok()) {
      report.findings.push_back({.check = "endpoint",
                                 .cause = fmt::format("{}: {}", endpoint.url, MessageOf(endpoint.failure)),
                                 .advice = ""});
      continue;
    }
    const auto advertises = [&](const kv::etcd::compare::Member& member) {
      return std::ranges::any_of(member.advertised_urls, [&](const std::string& url) {
        return url == endpoint.url || url.ends_with("://" + endpoint.url);
      });
    };
    if (!endpoint.proxy && std::ranges::any_of(report.cluster.members, advertises)) continue;
    report.findings.push_back(
        {.check = "proxy",
         .severity =
             endpoint.proxy ? MigrationFinding::Severity::kWarning : MigrationFinding::Severity::kNote,
         .way = "live",
         .cause = endpoint.url +
                  (endpoint.proxy ? " is a proxy" : " is not an advertised URL, so it may be a proxy"),
         .advice = "Give --follow-etcd the members' own URLs: a load balancer drops members once they are "
                   "fenced."});
  }
}

void CheckEtcdVersions(Readiness& report) {
  std::set<std::string> versions;
  for (const kv::etcd::compare::Member& member : report.cluster.members) {
    if (!member.found()) continue;
    versions.insert(member.status.version());
    if (member.series() >= kOldestEtcd && member.series() <= kNewestEtcd) continue;
    report.findings.push_back({.check = "version",
                               .severity = MigrationFinding::Severity::kCritical,
                               .cause = fmt::format("{} runs etcd {}", member.name, member.status.version()),
                               .advice = "cairn migrates from etcd 3.4 to 3.7. Move to one of those first."});
  }
  if (const absl::Status mix = kv::etcd::compare::CheckVersionsFollowable(report.cluster); !mix.ok()) {
    report.findings.push_back({.check = "version",
                               .severity = MigrationFinding::Severity::kCritical,
                               .way = "live",
                               .cause = std::string(MessageOf(mix)),
                               .advice = ""});
  }
  if (versions.size() < 2) return;
  report.findings.push_back(
      {.check = "version",
       .severity = MigrationFinding::Severity::kNote,
       .way = "swap",
       .cause = fmt::format("the members run etcd {}", fmt::join(versions, " and ")),
       .advice = "If cairnd asks for --previous-etcd-version, give each member its own."});
}

}  // namespace

void CheckEtcdCluster(const etcdserverpb::AlarmResponse& alarms, Readiness& report) {
  CheckEtcdDifferences(report);
  for (const etcdserverpb::AlarmMember& alarm : alarms.alarms()) {
    report.findings.push_back(
        {.check = "alarm",
         .severity = MigrationFinding::Severity::kCritical,
         .cause = fmt::format(
             "etcd has the alarm {} for member {:x}, which a swap keeps and which blocks a cut-over",
             etcdserverpb::AlarmType_Name(alarm.alarm()), alarm.memberid()),
         .advice =
             alarm.alarm() == etcdserverpb::NOSPACE
                 ? "Compact and defragment etcd, then run `etcdctl alarm disarm`."
                 : "If a cairn cluster has taken over, stop etcd. Otherwise replace the damaged member, then "
                   "run `etcdctl alarm disarm`."});
  }
  CheckEtcdVersions(report);
  CheckEtcdEndpoints(report);
}

}  // namespace cairn::ctl
