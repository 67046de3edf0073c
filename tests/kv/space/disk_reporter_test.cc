#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "cairn/command.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/space/disk_monitor.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

class DiskReporterTest : public testing::Test {
 protected:
  void Step(bool low) {
    account_.Step({.low = low});
    report_.Step(account_);
  }

  // What is on its way; "nothing".
  [[nodiscard]] std::string Proposed() const {
    if (group_.proposals.empty()) return "nothing";
    EXPECT_EQ(group_.proposals.size(), 1U);
    const auto command = DecodeCommand(group_.proposals.front().first.bytes());
    EXPECT_EQ(command->kind, CommandKind::kReportDisk);
    v1::ReportDisk report;
    EXPECT_TRUE(report.ParseFromString(std::string(command->body)));
    EXPECT_EQ(report.member_id(), 7U);
    return report.low() ? "low" : "room";
  }

  ScriptedGroup group_;
  std::shared_ptr<const Alarms> alarms_ = std::make_shared<const Alarms>();
  SpaceAccount account_{raft::NodeId{7}};
  DiskReporter report_{group_, raft::NodeId{7}, [this] { return alarms_; }};
};

TEST_F(DiskReporterTest, ReportsWhenTheReplicatedStateDiffers) {
  Step(false);
  EXPECT_EQ(Proposed(), "nothing");
  Step(true);
  Step(true);
  EXPECT_EQ(Proposed(), "low");
  alarms_ = std::make_shared<const Alarms>(Alarms{.low_on_disk = {raft::NodeId{7}}});
  account_.OnReport(*account_.DueReport(/*listed_as_low=*/false));
  group_.Respond(std::make_unique<KvResult>());
  Step(true);
  EXPECT_EQ(Proposed(), "nothing");
  Step(false);
  EXPECT_EQ(Proposed(), "room");
}

TEST_F(DiskReporterTest, RetriesALostReport) {
  Step(true);
  group_.Respond(raft::MakeRaftError(raft::RaftError::kNoLeader, "none"));
  EXPECT_EQ(Proposed(), "nothing");
  Step(true);
  EXPECT_EQ(Proposed(), "low");
}

}  // namespace
}  // namespace cairn::kv::test
