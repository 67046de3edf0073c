// Alarms in the replicated state: how they come and go, and what they forbid.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kv/model/errors.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::CORRUPT;
using etcdserverpb::NOSPACE;

class AlarmsApplied : public testing::Test {
 protected:
  // The alarms in the response: "7 NOSPACE".
  std::string Ask(AlarmRequest::AlarmAction action, std::uint64_t member, etcdserverpb::AlarmType type) {
    AlarmRequest request;
    request.set_action(action);
    request.set_memberid(member);
    request.set_alarm(type);
    const auto responded = member_->Do<etcdserverpb::AlarmResponse>(CommandKind::kAlarm, request);
    if (!responded.ok()) return responded.text();
    std::string named;
    for (const etcdserverpb::AlarmMember& alarm : responded.body.alarms()) {
      named += fmt::format("{} {}", alarm.memberid(), etcdserverpb::AlarmType_Name(alarm.alarm()));
    }
    return named;
  }
  std::string Raise(std::uint64_t member, etcdserverpb::AlarmType type) {
    return Ask(AlarmRequest::ACTIVATE, member, type);
  }
  std::string Disarm(std::uint64_t member, etcdserverpb::AlarmType type) {
    return Ask(AlarmRequest::DEACTIVATE, member, type);
  }
  // All that are on.
  std::string On() {
    std::string on;
    for (const Alarm& alarm : member_->database().alarms()->raised) on += TextOf(alarm);
    return on;
  }

  // The responses to one request of each kind that could be forbidden.
  struct Responses {
    absl::Status put, txn_with_put, grant, revoke, erase, txn_without_put, compact, renew;
  };
  Responses AskAll() {
    etcdserverpb::TxnRequest with_put;
    with_put.add_failure()->mutable_request_put()->set_key("x");  // A branch that is not taken.
    etcdserverpb::TxnRequest without_put;
    without_put.add_success()->mutable_request_delete_range()->set_key("b");
    const std::int64_t revision = member_->reader().current_revision().value();
    return {.put = member_->Put("a", "2").status,
            .txn_with_put = member_->Txn(with_put).status,
            .grant = member_->Grant(++lease_, 5).status,
            .revoke = member_->Revoke(1).status,
            .erase = member_->Delete("b").status,
            .txn_without_put = member_->Txn(without_put).status,
            .compact = member_->Compact(revision).status,
            .renew = member_->Renew({2}).status};
  }

  void ExpectThatOnlyGrowthIsForbidden() {
    const Responses responses = AskAll();
    EXPECT_EQ(responses.put, errors::NoSpace());
    EXPECT_EQ(responses.txn_with_put, errors::NoSpace());
    EXPECT_EQ(responses.grant, errors::NoSpace());
    for (const absl::Status& status :
         {responses.revoke, responses.erase, responses.txn_without_put, responses.compact, responses.renew}) {
      EXPECT_TRUE(status.ok()) << status;
    }
  }

  void SetUp() override {
    member_->SetTime(ClusterTime{0});
    member_->Grant(1, 5);
    member_->Grant(2, 5);
    lease_ = 2;
    member_->PutWithLease("leased", 2);
    member_->Put("a", "1");
    member_->Put("b", "1");
  }

  MemoryStoreDirectory store_directory_;
  std::unique_ptr<MemberUnderTest> member_ = std::make_unique<MemberUnderTest>(store_directory_);
  std::int64_t lease_ = 0;
};

TEST_F(AlarmsApplied, StayRaisedUntilDisarmed) {
  EXPECT_EQ(Disarm(7, NOSPACE), "") << "none is on, and that is no error";
  EXPECT_EQ(Raise(7, NOSPACE), "7 NOSPACE");
  EXPECT_EQ(Raise(7, NOSPACE), "7 NOSPACE") << "again, and it is on once";
  EXPECT_EQ(Raise(0, NOSPACE), "0 NOSPACE") << "no member is a member like any other";
  EXPECT_EQ(Raise(7, CORRUPT), "7 CORRUPT");
  EXPECT_EQ(Raise(7, etcdserverpb::NONE), "");
  EXPECT_EQ(On(), "alarm:NOSPACE memberID:7 alarm:NOSPACE memberID:7 alarm:CORRUPT ");
  EXPECT_EQ(Disarm(8, NOSPACE), "");
  EXPECT_EQ(Disarm(7, NOSPACE), "7 NOSPACE");
  EXPECT_EQ(Disarm(0, NOSPACE), "0 NOSPACE");
  EXPECT_EQ(On(), "memberID:7 alarm:CORRUPT ");
}

TEST_F(AlarmsApplied, NoSpaceForbidsGrowthAndNothingElse) {
  Raise(7, NOSPACE);
  ExpectThatOnlyGrowthIsForbidden();
  EXPECT_EQ(member_->Get("a").body.kvs(0).value(), "1");
}

TEST_F(AlarmsApplied, NoSpaceCountsThePutsOfNestedTransactions) {
  Raise(7, NOSPACE);
  etcdserverpb::TxnRequest outer;
  outer.add_success()->mutable_request_txn()->add_success()->mutable_request_put()->set_key("x");
  EXPECT_EQ(member_->Txn(outer).status, errors::NoSpace());
}

TEST_F(AlarmsApplied, CorruptForbidsEveryChange) {
  Raise(7, NOSPACE);
  Raise(7, CORRUPT);
  const Responses responses = AskAll();
  for (const absl::Status& status : {responses.put, responses.txn_with_put, responses.grant, responses.revoke,
                                     responses.erase, responses.txn_without_put, responses.compact}) {
    EXPECT_EQ(status, errors::Corrupt());
  }
  EXPECT_TRUE(responses.renew.ok()) << responses.renew;
}

TEST_F(AlarmsApplied, CorruptSuspendsLeaseExpiry) {
  Raise(7, CORRUPT);
  member_->SetTime(ClusterTime{60'000});
  EXPECT_TRUE(member_->Expire({1, 2}).ok());
  EXPECT_TRUE(member_->database().leases().expiry_suspended);
  EXPECT_EQ(Keys(member_->Get("leased").body), "leased");
  Disarm(7, CORRUPT);
  EXPECT_FALSE(member_->database().leases().expiry_suspended);
  EXPECT_TRUE(member_->Expire({1, 2}).ok());
  EXPECT_EQ(Keys(member_->Get("leased").body), "");
}

// The decision is made by the place in the log, not by what a member knew when it was asked.
TEST_F(AlarmsApplied, RejectLaterCommandsOfTheSameBatch) {
  AlarmRequest raise;
  raise.set_action(AlarmRequest::ACTIVATE);
  raise.set_alarm(NOSPACE);
  etcdserverpb::PutRequest put;
  put.set_key("k");
  std::vector<raft::ApplyItem> items(3);
  std::vector<absl::Status> responses(3);
  for (std::size_t i = 0; i < items.size(); ++i) {
    items[i].entry = member_->NextEntry(raft::EntryKind::kCommand,
                                        i == 1 ? EncodeCommand(CommandKind::kAlarm, raise.SerializeAsString())
                                               : EncodeCommand(CommandKind::kPut, put.SerializeAsString()));
    items[i].entry.id.index = raft::Index{items[i].entry.id.index.value() + i};
    items[i].done = [&response = responses[i]](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> got) {
      response = static_cast<KvResult&>(**got).status;
    };
  }
  ASSERT_TRUE(member_->machine().Apply(items).ok());
  EXPECT_TRUE(responses[0].ok()) << responses[0];
  EXPECT_TRUE(responses[1].ok()) << responses[1];
  EXPECT_EQ(responses[2], errors::NoSpace());
}

// The only voter: its disk is the majority's.
TEST_F(AlarmsApplied, LowDisksForbidGrowthUntilSpaceIsFreed) {
  const auto report = [this](std::uint64_t member, bool low) {
    v1::ReportDisk request;
    request.set_member_id(member);
    request.set_low(low);
    // The response is empty.
    EXPECT_TRUE(member_->Do<v1::ReportDisk>(CommandKind::kReportDisk, request).ok());
    return member_->database().alarms()->low_on_disk.size();
  };
  EXPECT_EQ(report(2, true), 0U) << "nobody that is a member";
  EXPECT_EQ(report(1, true), 1U);
  EXPECT_EQ(report(1, true), 1U);
  ExpectThatOnlyGrowthIsForbidden();
  EXPECT_EQ(report(1, false), 0U);
  EXPECT_TRUE(member_->Put("a", "3").ok());
}

TEST_F(AlarmsApplied, SurviveARestart) {
  Raise(7, NOSPACE);
  ASSERT_TRUE(member_->database().Close().ok());
  member_ = std::make_unique<MemberUnderTest>(store_directory_);
  EXPECT_EQ(On(), "memberID:7 alarm:NOSPACE ");
  EXPECT_EQ(member_->Put("a", "2").status, errors::NoSpace());
}

TEST_F(AlarmsApplied, AreLimitedInNumber) {
  for (std::uint64_t member = 1; member <= 1024; ++member) Raise(member, NOSPACE);
  EXPECT_EQ(Raise(5000, NOSPACE), "too many alarms are on: disarm some");
  EXPECT_EQ(Raise(5, NOSPACE), "5 NOSPACE");
  Disarm(5, NOSPACE);
  EXPECT_EQ(Raise(5000, NOSPACE), "5000 NOSPACE");
}

TEST_F(AlarmsApplied, UnknownOnesAreNotFatal) {
  EXPECT_EQ(member_->Apply(EncodeCommand(CommandKind::kAlarm, "\xff"))->status.code(),
            absl::StatusCode::kInvalidArgument);
  Raise(7, static_cast<etcdserverpb::AlarmType>(99));
  EXPECT_EQ(On(), "memberID:7 alarm:UNKNOWN ");
  EXPECT_TRUE(member_->Put("a", "2").ok());
}

}  // namespace
}  // namespace cairn::kv::test
