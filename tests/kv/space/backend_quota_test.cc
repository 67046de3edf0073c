#include "kv/space/backend_quota.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

class BackendQuotaTest : public testing::Test {
 protected:
  BackendQuota Make(std::uint64_t bytes) {
    return {group_,
            {.bytes = bytes, .self = raft::NodeId{7}},
            [this] { return size_; },
            [this] { return alarms_; }};
  }
  void SetAlarms(std::vector<Alarm> raised) {
    alarms_ = std::make_shared<const Alarms>(Alarms{.raised = std::move(raised)});
  }

  ScriptedGroup group_;
  std::uint64_t size_ = 0;
  std::shared_ptr<const Alarms> alarms_ = std::make_shared<const Alarms>();
};

TEST_F(BackendQuotaTest, AdmitsEverythingWithoutAQuota) {
  BackendQuota quota = Make(0);
  size_ = std::uint64_t{1} << 60;
  quota.Step();
  EXPECT_TRUE(quota.TryReserve(std::uint64_t{1} << 60));
  EXPECT_TRUE(group_.proposals.empty());
}

TEST_F(BackendQuotaTest, CountsAdmittedRequestsUntilTheNextStep) {
  BackendQuota quota = Make(1000);
  size_ = 500;
  quota.Step();
  EXPECT_TRUE(quota.TryReserve(300));
  EXPECT_FALSE(quota.TryReserve(300));
  EXPECT_TRUE(quota.TryReserve(200)) << "to the last byte";
  EXPECT_FALSE(quota.TryReserve(1));
  quota.Step();
  EXPECT_TRUE(quota.TryReserve(300)) << "it took less room than was reckoned";
}

TEST_F(BackendQuotaTest, AStoreOverTheQuotaRaisesItsMembersAlarm) {
  BackendQuota quota = Make(1000);
  size_ = 1000;
  quota.Step();
  EXPECT_TRUE(group_.proposals.empty());
  size_ = 1001;
  quota.Step();
  quota.Step();
  ASSERT_EQ(group_.proposals.size(), 1U) << "once, while nobody has answered";
  const auto command = DecodeCommand(group_.proposals.front().first.bytes());
  ASSERT_EQ(command->kind, CommandKind::kAlarm);
  etcdserverpb::AlarmRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string(command->body)));
  EXPECT_EQ(request.action(), etcdserverpb::AlarmRequest::ACTIVATE);
  EXPECT_EQ(request.memberid(), 7U);
  EXPECT_EQ(request.alarm(), etcdserverpb::NOSPACE);
}

TEST_F(BackendQuotaTest, RaisesTheAlarmAgainIfItIsInactive) {
  BackendQuota quota = Make(1000);
  size_ = 2000;
  quota.Step();
  group_.Respond(raft::MakeRaftError(raft::RaftError::kNoLeader, "none"));
  quota.Step();
  ASSERT_EQ(group_.proposals.size(), 1U) << "the first was lost";
  group_.Respond(std::make_unique<KvResult>());
  SetAlarms({{.member = 7, .type = AlarmType::kNoSpace}});
  quota.Step();
  EXPECT_TRUE(group_.proposals.empty());
  SetAlarms({{.member = 8, .type = AlarmType::kNoSpace}});
  quota.Step();
  EXPECT_EQ(group_.proposals.size(), 1U) << "that of another member is not this one's";
}

}  // namespace
}  // namespace cairn::kv::test
