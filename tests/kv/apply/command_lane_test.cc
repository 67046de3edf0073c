#include "kv/apply/command_lane.h"

#include <gtest/gtest.h>

#include "kv/model/command.h"

namespace cairn::kv {
namespace {

using enum CommandKind;

TEST(CommandLane, RenewalsExpiryAndAlarmsAreUrgent) {
  for (const CommandKind kind : {kLeaseRenew, kLeaseExpire, kSessionRenew, kAlarm, kReportDisk}) {
    EXPECT_EQ(LaneOfCommand(EncodeCommand(kind, "").bytes()), raft::Lane::kUrgent);
  }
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
