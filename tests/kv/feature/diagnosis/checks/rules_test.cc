#include "kv/feature/diagnosis/checks/rules.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/diagnosis/checks/tolerance.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

// Healthy voters with the IDs 1, 2 and so on, after `changes` are merged into their reports.
cairn::v1::DiagnoseResponse Diagnosed(const std::vector<std::string>& changes,
                                      const ClientView& client = {}) {
  cairn::v1::DiagnoseResponse cluster;
  for (const std::string& change : changes) {
    const std::string healthy = fmt::format(
        "member {{ID: {0} peerURLs: 'p{0}' clientURLs: 'c{0}'}} voter: true version {{}} "
        "status {{leader: 1 raftAppliedIndex: 100}} details {{}} ",
        cluster.members_size() + 1);
    EXPECT_TRUE(google::protobuf::TextFormat::MergeFromString(healthy + change, cluster.add_members()));
  }
  Evaluate(cluster, client);
  return cluster;
}

std::string FindingsWith(const std::string& first, const std::string& second = "") {
  const auto cluster = Diagnosed({first, second});
  std::string found;
  for (const auto& finding : cluster.findings()) {
    // Two voters would add this note to every result.
    if (finding.cause() != "Two voters survive no failure")
      found.append(finding.severity()).append(" ").append(finding.check()).append(";");
  }
  return found;
}

TEST(Rules, OutliersAreNoFinding) {
  EXPECT_EQ(FindingsWith("details {log_writes: 2 slow_log_writes: 2}"), "");
  EXPECT_EQ(FindingsWith("details {log_writes: 100 slow_log_writes: 9}"), "");
  EXPECT_EQ(FindingsWith("details {log_writes: 100 slow_log_writes: 10}"), "warning slow-disk;");
  EXPECT_EQ(FindingsWith("details {leader_changes: 3}"), "");
}

TEST(Rules, PinnedBytesMatterOnlyWhenSpaceIsShort) {
  const std::string pinned =
      "status {dbSize: 90} details {store {bytes: 90 dead_bytes: 60 pinned_bytes: 50}} ";
  EXPECT_EQ(FindingsWith(pinned), "");
  EXPECT_THAT(FindingsWith(pinned + "details {quota_bytes: 100}"),
              testing::HasSubstr("warning pinned-space;"));
  EXPECT_THAT(
      Diagnosed({pinned + "details {quota_bytes: 100 store {pinned_by_archive: true}}"}).findings(0).cause(),
      testing::StartsWith("The archive pins"));
}

TEST(Rules, OverloadNeedsManySlowRequestsOrRejections) {
  EXPECT_EQ(FindingsWith("details {load {total {requests: 1 waiting_seconds: 5}}}"), "");
  EXPECT_EQ(FindingsWith("details {load {total {requests: 50000 waiting_seconds: 500}}}"), "");
  EXPECT_EQ(FindingsWith("details {load {total {requests: 200 waiting_seconds: 500}}}"), "warning overload;");
  EXPECT_EQ(FindingsWith("details {load {total {requests: 9 rejected: 2}}}"), "warning overload;");
}

TEST(Rules, OverloadAndWatchLagNameDifferentUsers) {
  const auto cluster =
      Diagnosed({"details {slow_watchers: 1 load {total {requests: 10 rejected: 2 watch_lag: 900} "
                 "users {name: 'stalled' watch_lag: 900} users {name: 'flood' requests: 9}}}"});
  ASSERT_EQ(cluster.findings_size(), 2);
  EXPECT_THAT(cluster.findings(0).evidence(), testing::EndsWith("user stalled (900 revisions)."));
  EXPECT_THAT(cluster.findings(1).evidence(), testing::EndsWith("user flood (90 %)."));
}

TEST(Rules, LagIsMeasuredInTimeAndIncludesTheLog) {
  EXPECT_EQ(FindingsWith("status {raftAppliedIndex: 900000} details {earlier_commit: 100}"), "");
  EXPECT_EQ(FindingsWith("details {earlier_commit: 100 links {to: 2 stream: true match: 99}}"),
            "warning lagging-member;");
}

TEST(Rules, LagWithoutALeaderIsNoFindingOfItsOwn) {
  EXPECT_EQ(FindingsWith("status {leader: 0} details {earlier_commit: 100}",
                         "status {leader: 0 raftAppliedIndex: 99}"),
            "critical no-quorum;");
}

TEST(Rules, AnAlarmThatOnlyALaggingMemberListsHasEnded) {
  EXPECT_EQ(FindingsWith("status {raftAppliedIndex: 99 errors: 'alarm:NOSPACE '}"), "");
}

TEST(Rules, AFullDiskIsCriticalWithoutAMajorityOfOthers) {
  const std::string low = "status {errors: 'memberID:2 low on disk space '}";
  EXPECT_EQ(FindingsWith(low), "critical full-disk;");
  EXPECT_EQ(FindingsWith(low, "voter: false"), "warning full-disk;");
}

TEST(Rules, CriticalFindingsComeFirst) {
  EXPECT_EQ(FindingsWith("details {links {to: 2 stream: false}}", "details {disk_stalled: true}"),
            "critical slow-disk;warning partition;");
}

TEST(Rules, AnExpiredCertificateExplainsALinkButAnExpiredAuthorityMayNot) {
  const std::string down = "details {links {to: 2 error: 'handshake failed'}}";
  EXPECT_EQ(FindingsWith(down, "details {certificates {seconds_left: -1}}"), "critical certificate-expiry;");
  EXPECT_EQ(FindingsWith(down, "details {certificates {seconds_left: -1 authority: true}}"),
            "critical certificate-expiry;warning partition;");
}

TEST(Rules, OnlyKnownIncarnationsAreCompared) {
  const std::string knows = "details {links {to: 2 incarnation: 7}}";
  EXPECT_EQ(FindingsWith(knows, "details {incarnation: 8}"), "critical data-lost;");
  EXPECT_EQ(FindingsWith(knows, ""), "warning partition;");
  EXPECT_EQ(FindingsWith("details {links {to: 2}}", "details {incarnation: 8}"), "warning partition;");
}

TEST(Rules, NoMemberIsStoppedThatTheQuorumNeeds) {
  const auto cluster = Diagnosed({"", "details {corruption: 'x'}"});
  EXPECT_EQ(cluster.findings(0).command(), "cairnctl --endpoints=c1 endpoint status -w table");
}

TEST(Rules, OnlyTheCorruptAlarmOfARemovedMemberIsSimplyDisarmed) {
  const auto command = [](const std::string& alarm) {
    return Diagnosed({"status {errors: '" + alarm + "'}"}).findings(0).command();
  };
  EXPECT_EQ(command("memberID:9 alarm:CORRUPT "), "cairnctl --endpoints=c1 alarm disarm");
  EXPECT_EQ(command("memberID:1 alarm:CORRUPT "), "cairnctl --endpoints=c1 check --cluster");
  EXPECT_EQ(command("alarm:CORRUPT "), "cairnctl --endpoints=c1 check --cluster");
}

TEST(Rules, ARepeatedFindingIsMergedForPeopleOnly) {
  const std::string failing = "details {backups {directory: '/b' error: 'No space left'}}";
  const auto cluster = Diagnosed({failing, failing, failing + " details {backups {directory: '/c'}}"});
  EXPECT_EQ(cluster.findings_size(), 3);
  ASSERT_EQ(cluster.merged_findings_size(), 1);
  const auto& merged = cluster.merged_findings(0);
  EXPECT_THAT(merged.members(), testing::ElementsAre("1", "2", "3"));
  EXPECT_EQ(merged.cause(), "Scheduled backups fail: 1, 2, 3");
  EXPECT_EQ(merged.evidence(), cluster.findings(0).evidence());
  EXPECT_EQ(merged.command(), ": on 1,2; df -h /b\n: on 3; df -h /c");
}

TEST(Rules, NamesAndPathsStayText) {
  const auto cluster =
      Diagnosed({"", "",
                 R"(member {name: 'a\033[2J'} details {corruption: '\n' directories: '/d; rm\n\351' )"
                 "incarnation: 7 unit: 'a b.service'}"},
                {.flags = {.endpoints = "c3", .others = "--user=root"}});
  const auto& finding = cluster.findings(0);
  EXPECT_EQ(finding.cause(), R"(a\u001b[2J found its data corrupt and is quarantined)");
  EXPECT_EQ(finding.evidence(), R"(\n)");
  EXPECT_EQ(finding.command(),
            R"(grep -x 'incarnation 0000000000000007' $'/d\073\040rm\012\351'/identity && )"
            "cairnctl --endpoints=c1,c2 --user=root doctor --without 3 && "
            R"(systemctl stop 'a b.service' && mkdir -m 700 $'/d\073\040rm\012\351'.before-replace && )"
            R"(find $'/d\073\040rm\012\351'/ -mindepth 1 -maxdepth 1 ! -name lost+found )"
            R"(-exec mv -t $'/d\073\040rm\012\351'.before-replace {} + && )"
            "cairnctl --endpoints=c1,c2 --user=root member replace 3 p3");
}

TEST(Rules, ASelfManagedMemberIsAddedAgainAfterItsRemoval) {
  const std::string managed = "details {self_managed: true declared_size: 3} ";
  const auto cluster =
      Diagnosed({managed, managed, managed + "member {name: 'c'} details {corruption: 'x'}"});
  EXPECT_EQ(cluster.findings(0).command(),
            "cairnctl --endpoints=c1,c2 member remove 3 && "
            "cairnctl --endpoints=c1,c2 member add --peer-urls=p3 -- c");
}

TEST(ReleaseOf, IsUnknownForEtcdAndWithoutAResponse) {
  EXPECT_EQ(ReleaseOf(Diagnosed({"status {version: '3.5.16'}"}).members(0)), "unknown");
  EXPECT_EQ(ReleaseOf(MemberReport()), "unknown");
}

TEST(Rules, CommandsFitWhereTheMemberRuns) {
  const auto command = [](const std::string& details) {
    return Diagnosed({"member {name: 'n 1'} details {symptom: 'x' degraded: true " + details + "}", ""})
        .findings(0)
        .command();
  };
  EXPECT_EQ(command("unit: 'etcd.service'"), "journalctl -u etcd.service -n 50");
  EXPECT_EQ(command(""), "journalctl -t cairnd -t etcd -n 50");
  EXPECT_EQ(command("platform: KUBERNETES pod: 'db-0' pod_namespace: 'prod'"),
            "kubectl -n prod logs --tail=50 pod/db-0");
  EXPECT_EQ(command("platform: CONTAINER"), "docker compose logs --tail=50 -- 'n 1'");
}

TEST(Rules, OneOrTwoVotersRestartWithoutTheCheckThatWouldAlwaysFail) {
  const std::string full =
      "status {dbSize: 90} details {quota_bytes: 100 live_bytes: 90 directories: '/d' unit: "
      "'cairnd.service'}";
  EXPECT_EQ(Diagnosed({full}).findings(0).command(),
            "grep -x 'incarnation 0000000000000000' /d/identity && "
            "echo ETCD_QUOTA_BACKEND_BYTES=200 >> /etc/default/cairnd && systemctl restart cairnd.service");
}

TEST(Rules, TheStateNewIsNotedOnceTheClusterExists) {
  const std::string founder = "details {may_found: true} ";
  EXPECT_EQ(FindingsWith(founder), "note state-new;");
  EXPECT_EQ(FindingsWith(founder + "status {leader: 0}", "status {leader: 0}"), "critical no-quorum;");
  EXPECT_EQ(Diagnosed({founder}).findings_size(), 0);
}

TEST(DirectWrites, AreThoseThatEveryRunningMemberDisowns) {
  auto cluster = Diagnosed({"", "", ""});
  const auto disown = [&](int member, const std::vector<Revision>& revisions) {
    SetUnforwarded(revisions, *cluster.mutable_members(member)->mutable_details()->mutable_takeover());
  };
  disown(0, {Revision{5}, Revision{12}, Revision{13}, Revision{40}});
  disown(1, {Revision{12}, Revision{14}, Revision{40}});
  EXPECT_THAT(DirectWrites(cluster.members()), testing::IsEmpty());
  *cluster.mutable_members(2) = MemberReport();
  EXPECT_THAT(DirectWrites(cluster.members()), testing::ElementsAre(Revision{12}, Revision{40}));
  disown(0, {Revision{12}, Revision{1'000'000'000'000}});
  EXPECT_LE(cluster.members(0).details().takeover().unforwarded().size(), 32U << 10);
}

TEST(Rules, SelfManagementIsComparedWithTheDeclaredSize) {
  const std::string managed = "details {self_managed: true declared_size: 2} ";
  EXPECT_EQ(FindingsWith(managed, managed), "note two-voters;");
  EXPECT_EQ(FindingsWith(managed + "details {declared_size: 3}", managed),
            "warning size-differs;note two-voters;");
  EXPECT_EQ(FindingsWith(managed), "warning self-management-off;note two-voters;");
}

// As Diagnosed(), with a stream between every two members but those in `cut`, such as "12".
cairn::v1::DiagnoseResponse Connected(std::vector<std::string> changes, std::string_view cut = "") {
  for (std::size_t from = 1; from <= changes.size(); ++from) {
    for (std::size_t to = 1; to <= changes.size(); ++to) {
      const bool is_cut = cut.find(fmt::format("{}{}", std::min(from, to), std::max(from, to))) != cut.npos;
      if (from != to)
        changes[from - 1] += fmt::format(" details {{links {{to: {} stream: {}}}}}", to, !is_cut);
    }
  }
  return Diagnosed(changes);
}

std::string AgainstStopping(const cairn::v1::DiagnoseResponse& cluster, int id) {
  return JoinText(ObstaclesToStopping(cluster.members(), {&cluster.members(id - 1)}), " ");
}

TEST(Tolerance, CountsVotersOnly) {
  EXPECT_EQ(Connected({""}).failure_tolerance(), 0U);
  EXPECT_EQ(Connected({"", "", "voter: false"}).failure_tolerance(), 0U);
  EXPECT_EQ(Connected({"", "", "", ""}).failure_tolerance(), 1U);
  EXPECT_EQ(Connected({"", "", "", "", ""}).failure_tolerance(), 2U);
  EXPECT_EQ(AgainstStopping(Connected({"", "", "voter: false"}), 3), "");
  EXPECT_EQ(Connected({"", ""}).findings(0).check(), "two-voters");
}

TEST(Tolerance, AVoterThatCannotCommitDoesNotCount) {
  for (const auto& [change, reason] : std::vector<std::pair<std::string, std::string>>{
           {"details {disk_stalled: true}", "3 has a stalled disk."},
           {"details {corruption: 'x'}", "3 has damaged or different data."},
           {"status {raftAppliedIndex: 101 errors: 'memberID:3 low on disk space '}",
            "3 is low on disk space."},
           {"status {leader: 0}", "3 knows no leader."},
           {"status {raftAppliedIndex: 99}", "3 is behind."}}) {
    const auto cluster = Connected({"details {earlier_commit: 100}", "", change});
    EXPECT_EQ(cluster.failure_tolerance(), 0U) << change;
    EXPECT_THAT(AgainstStopping(cluster, 1), testing::EndsWith(reason));
    EXPECT_EQ(AgainstStopping(cluster, 3), "");
  }
}

TEST(Tolerance, TheOthersNeedLinksBetweenThem) {
  const auto cluster = Connected({"", "", ""}, "23");
  EXPECT_EQ(cluster.failure_tolerance(), 0U);
  EXPECT_THAT(AgainstStopping(cluster, 1), testing::EndsWith("2 and 3 have no Raft stream."));
  EXPECT_EQ(AgainstStopping(cluster, 2), "");
  EXPECT_EQ(Connected({"", "", "", "", ""}, "12 13").failure_tolerance(), 1U);
}

TEST(Rules, OnlyAnExposedMemberIsHeldToTheChecklist) {
  const std::string kept = "details {backups {} exposure {}} ";
  const std::string open = kept + "details {exposure {unverified_client_listeners: 'https://h:1'}} ";
  EXPECT_EQ(FindingsWith(open), "warning open-store;");
  EXPECT_EQ(FindingsWith(open + "details {exposure {auth_enabled: true}}"), "");
  EXPECT_EQ(FindingsWith(kept + "details {exposure {auth_enabled: true unverified_peer_listeners: 'p'}}"),
            "warning open-peer-port;");
  EXPECT_EQ(FindingsWith("details {exposure {seconds_since_scrape: 900}}",
                         "details {exposure {seconds_since_scrape: 900}}"),
            "note no-authentication;note no-backups;note no-monitoring;");
}

TEST(Rules, AuditLogsMustWorkAndAgree) {
  EXPECT_EQ(FindingsWith("details {audit {problem: 'full'}}"), "warning audit-failing;");
  EXPECT_EQ(FindingsWith("details {audit {prefixes: ''}}", "details {audit {}}"), "warning audit-mismatch;");
  EXPECT_EQ(FindingsWith("details {audit {prefixes: 'a'}}", "details {audit {prefixes: 'a'}}"), "");
}

TEST(Rules, AShortCertificateIsReportedLate) {
  EXPECT_EQ(FindingsWith("details {certificates {seconds_left: 901 warning_seconds: 900}}"), "");
  EXPECT_EQ(FindingsWith("details {certificates {seconds_left: 899 warning_seconds: 900}}"),
            "warning certificate-expiry;");
}

}  // namespace
}  // namespace cairn::kv::diagnosis
