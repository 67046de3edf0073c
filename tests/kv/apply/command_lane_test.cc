#include "kv/apply/command_lane.h"

#include <gtest/gtest.h>

#include <string>

#include "kv/model/command.h"

namespace cairn::kv {
namespace {

using enum CommandKind;

TEST(CommandLane, RenewalsExpiryAndAlarmsAreUrgent) {
  for (const CommandKind kind : {kLeaseRenew, kLeaseExpire, kSessionRenew, kAlarm, kReportDisk}) {
    EXPECT_EQ(LaneOfCommand(EncodeCommand(kind, "").bytes()), raft::Lane::kUrgent);
  }
}

TEST(CommandLane, AnAlarmThatAClientHasPaddedIsOrdinary) {
  EXPECT_EQ(LaneOfCommand(EncodeCommand(kAlarm, std::string(1000, 'x')).bytes()), raft::Lane::kOrdinary);
}

// Those of a pipeline must not pass each other.
TEST(CommandLane, WritesAndWhatIsNoCommandAreOrdinary) {
  for (const CommandKind kind : {kPut, kDeleteRange, kTxn, kInSession, kLeaseGrant}) {
    EXPECT_EQ(LaneOfCommand(EncodeCommand(kind, "").bytes()), raft::Lane::kOrdinary);
  }
  EXPECT_EQ(LaneOfCommand(""), raft::Lane::kOrdinary);
}

}  // namespace
}  // namespace cairn::kv
