#include "kv/diagnosis/rules.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

namespace cairn::kv::diagnosis {
namespace {

// Of two healthy voters, after `first` and `second` are merged into their reports.
std::string FindingsWith(const std::string& first, const std::string& second = "") {
  cairn::v1::DiagnoseResponse cluster;
  for (const std::string& text : {"member {ID: 1} " + first, "member {ID: 2} " + second}) {
    EXPECT_TRUE(google::protobuf::TextFormat::MergeFromString(
        "voter: true version {} status {leader: 1 raftAppliedIndex: 100} details {} " + text,
        cluster.add_members()));
  }
  Evaluate(cluster);
  std::string found;
  for (const auto& finding : cluster.findings())
    found.append(finding.severity()).append(" ").append(finding.check()).append(";");
  return found;
}

TEST(Rules, OutliersAreNoFinding) {
  EXPECT_EQ(FindingsWith("details {log_writes: 2 slow_log_writes: 2}"), "");
  EXPECT_EQ(FindingsWith("details {log_writes: 100 slow_log_writes: 9}"), "");
  EXPECT_EQ(FindingsWith("details {log_writes: 100 slow_log_writes: 10}"), "warning slow-disk;");
  EXPECT_EQ(FindingsWith("details {leader_changes: 3}"), "");
}

TEST(Rules, LagIsMeasuredInTimeAndIncludesTheLog) {
  EXPECT_EQ(FindingsWith("status {raftAppliedIndex: 900000} details {earlier_commit: 100}"), "");
  EXPECT_EQ(FindingsWith("details {earlier_commit: 100 links {to: 2 stream: true match: 99}}"),
            "warning lagging-member;");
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
  EXPECT_EQ(
      FindingsWith("details {links {to: 2 stream: false}}", "details {certificates {seconds_left: -1}}"),
      "critical certificate-expiry;warning partition;");
}

}  // namespace
}  // namespace cairn::kv::diagnosis
