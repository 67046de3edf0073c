#include "kv/telemetry/log/event_logger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "kv/telemetry/log/log.h"

namespace cairn::kv {
namespace {

std::string Logged(EventLogger& logger, const raft::GroupStatus& status) {
  ::testing::internal::CaptureStderr();
  logger.LogChanges(status, /*snapshots=*/0);
  FlushLog(std::chrono::minutes(1));
  return ::testing::internal::GetCapturedStderr();
}

// Or an operator sees a change of leader and no reason for it.
TEST(EventLogger, LogsADiskStallAndItsEndOnce) {
  LogSettings settings;
  settings.outputs = {"stderr"};
  ASSERT_TRUE(SetUpLog(settings).ok());
  EventLogger logger("", "");
  raft::GroupStatus status;
  EXPECT_EQ(Logged(logger, status), "");
  status.disk_stalled = true;
  EXPECT_THAT(Logged(logger, status), ::testing::HasSubstr("log are stalled"));
  EXPECT_EQ(Logged(logger, status), "");
  status.disk_stalled = false;
  EXPECT_THAT(Logged(logger, status), ::testing::HasSubstr("log complete again"));
}

}  // namespace
}  // namespace cairn::kv
