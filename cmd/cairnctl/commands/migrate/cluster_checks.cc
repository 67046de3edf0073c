#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <vector>

#include "cmd/cairnctl/commands/migrate/readiness.h"
#include "kv/feature/etcd/compare/choice.h"
#include "kv/feature/etcd/compare/rows.h"
#include "kv/feature/recovery/objects/s3/http_client.h"
#include "raft/base/join_text.h"
#include "raft/json/json.h"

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
    const auto advertises = [&](const kv::etcd::compare::EtcdMemberInfo& member) {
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
  for (const kv::etcd::compare::EtcdMemberInfo& member : report.cluster.members) {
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
       .cause = fmt::format("the members run etcd {}", JoinText(versions, " and ")),
       .advice = "If cairnd asks for --previous-etcd-version, give each member its own."});
}

constexpr kv::etcd::compare::Series kFirstWithoutV2 = {3, 6};

// False also if the v2 API is off: no client can read such keys.
absl::StatusOr<bool> ServesV2Keys(const GlobalOptions& options, const kv::etcd::compare::Connection& member) {
  CAIRN_ASSIGN_OR_RETURN(const kv::client::Endpoint endpoint, kv::client::ParseEndpoint(member.url()));
  if (endpoint.target.starts_with("unix:")) return absl::UnimplementedError("the endpoint is a Unix socket");
  const kv::client::TlsOptions& tls = options.tls.options;
  kv::recovery::s3::HttpClientRequest request;
  request.url = fmt::format("{}://{}/v2/keys/", member.etcd->endpoints().uses_tls(0) ? "https" : "http",
                            endpoint.target);
  request.ca_file = tls.ca_file;
  request.cert_file = tls.cert_file;
  request.key_file = tls.key_file;
  request.use_proxy = false;
  const auto response = kv::recovery::s3::HttpClient(absl::FromChrono(options.command_timeout)).Send(request);
  if (absl::IsUnauthenticated(response.status()))
    return absl::UnauthenticatedError("--cacert does not verify the server's certificate");
  CAIRN_RETURN_IF_ERROR(response.status());
  if (response->status == 404) return false;
  if (response->status != 200) return absl::UnknownError(fmt::format("HTTP status {}", response->status));
  return response->body.contains("\"nodes\":[{");
}

// Whether this is the value of a Patroni member's key, from a version before 4.1.1.
bool IsOldPatroni(const std::string& value) {
  const auto member = ParseJson(value);
  if (!member.contains("api_url") || !member.contains("version") || !member["version"].is_string())
    return false;
  std::vector<int> version;
  for (const absl::string_view part : absl::StrSplit(member["version"].get_ref<const std::string&>(), '.')) {
    if (!absl::SimpleAtoi(part, &version.emplace_back())) return false;
  }
  return version < std::vector{4, 1, 1};
}

// Returns a member's key. Patroni's namespace can be any prefix, so this searches the keys of the leases.
absl::StatusOr<std::optional<std::string>> FindOldPatroni(const kv::etcd::compare::Connection& etcd) {
  constexpr int kMaxReads = 2000;
  CAIRN_ASSIGN_OR_RETURN(const auto list, etcd.Read(&etcdserverpb::Lease::Stub::LeaseLeases,
                                                    etcdserverpb::LeaseLeasesRequest(), {}));
  int reads = 0;
  for (const etcdserverpb::LeaseStatus& lease : list.leases()) {
    if (++reads > kMaxReads) break;
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(lease.id());
    request.set_keys(true);
    CAIRN_ASSIGN_OR_RETURN(const auto leased,
                           etcd.Read(&etcdserverpb::Lease::Stub::LeaseTimeToLive, request, {}));
    for (const std::string& key : leased.keys()) {
      if (!key.contains("/members/") || ++reads > kMaxReads) continue;
      etcdserverpb::RangeRequest range;
      range.set_key(key);
      CAIRN_ASSIGN_OR_RETURN(const auto found, etcd.Read(&etcdserverpb::KV::Stub::Range, range, {}));
      if (!found.kvs().empty() && IsOldPatroni(found.kvs(0).value())) return key;
    }
  }
  if (reads > kMaxReads) return absl::ResourceExhaustedError("there are too many leases");
  return std::nullopt;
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
                 ? "Compact and defragment etcd, then disarm the alarm."
                 : "If a cairn cluster has taken over, stop etcd. Otherwise replace the damaged member, then "
                   "disarm the alarm."});
  }
  CheckEtcdVersions(report);
  CheckEtcdEndpoints(report);
}

void CheckEtcdV2Keys(const GlobalOptions& options, Readiness& report) {
  absl::Status failure;
  for (const kv::etcd::compare::EtcdMemberInfo& member : report.cluster.members) {
    if (!member.failure.ok() || member.learner || member.series() >= kFirstWithoutV2) continue;
    const absl::StatusOr<bool> serves =
        member.connection.balanced ? absl::StatusOr<bool>(absl::UnimplementedError("it is behind a proxy"))
                                   : ServesV2Keys(options, member.connection);
    failure.Update(Annotate(serves.status(), member.name));
    if (!serves.value_or(false)) continue;
    report.findings.push_back(
        {.check = "v2-data",
         .cause = member.name + " serves keys through the v2 API, which cairn neither copies nor serves",
         .advice = "Move their clients to the v3 API first."});
    return;
  }
  if (failure.ok()) return;
  report.findings.push_back({.check = "v2-data",
                             .severity = MigrationFinding::Severity::kNote,
                             .cause = fmt::format("cannot look for v2 keys on {}", MessageOf(failure)),
                             .advice = "Run this where each member's own client URL can be reached.",
                             .skipped = true});
}

void CheckEtcdClients(const kv::AuthOptions& auth, Readiness& report) {
  std::vector<std::string_view> missing;
  if (!auth.anonymous_lease_renewal) missing.emplace_back("--anonymous-lease-renewal");
  if (!auth.anonymous_member_list) missing.emplace_back("--anonymous-member-list");
  if (!report.auth_enabled || missing.empty()) return;
  MigrationFinding finding{
      .check = "client-logins",
      .severity = MigrationFinding::Severity::kNote,
      .cause = "auth is enabled, and cairn needs a valid login for lease renewals and the member list",
      .advice = fmt::format("Patroni before 4.1.1 does not log in for these, and demotes its primary. "
                            "Upgrade such clients, or give {} to every cairnd, and after -- to this command.",
                            JoinText(missing, " and "))};
  const auto patroni = FindOldPatroni(report.comparison.groups.front().front()->connection);
  if (!patroni.ok()) {
    finding.skipped = true;
    finding.cause +=
        fmt::format("; the search for Patroni's keys is incomplete: {}", MessageOf(patroni.status()));
  } else if (patroni->has_value()) {
    finding.severity = MigrationFinding::Severity::kWarning;
    finding.cause +=
        fmt::format("; {} belongs to a Patroni before 4.1.1", kv::etcd::compare::QuotedName(**patroni));
  }
  report.findings.push_back(std::move(finding));
}

}  // namespace cairn::ctl
