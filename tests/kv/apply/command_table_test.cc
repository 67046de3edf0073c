#include "kv/apply/command_table.h"

#include <gtest/gtest.h>

#include <string>

#include "kv/model/command.h"

namespace cairn::kv {
namespace {

using enum CommandKind;

TEST(CommandPriority, RenewalsExpiryAndAlarmsAreUrgent) {
  for (const CommandKind kind : {kLeaseRenew, kLeaseExpire, kSessionRenew, kAlarm, kReportDisk}) {
    EXPECT_EQ(PriorityOfCommand(EncodeCommand(kind, "").bytes()), raft::Priority::kUrgent);
  }
}

TEST(CommandPriority, AnAlarmThatAClientHasPaddedIsOrdinary) {
  EXPECT_EQ(PriorityOfCommand(EncodeCommand(kAlarm, std::string(1000, 'x')).bytes()),
            raft::Priority::kOrdinary);
}

// Those of a pipeline must not pass each other.
TEST(CommandPriority, WritesAndMalformedCommandsAreOrdinary) {
  for (const CommandKind kind : {kPut, kDeleteRange, kTxn, kInSession, kLeaseGrant}) {
    EXPECT_EQ(PriorityOfCommand(EncodeCommand(kind, "").bytes()), raft::Priority::kOrdinary);
  }
  EXPECT_EQ(PriorityOfCommand(""), raft::Priority::kOrdinary);
}

}  // namespace
}  // namespace cairn::kv
