#include "kv/telemetry/log/news.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "kv/telemetry/log/log.h"

namespace cairn::node {
namespace {

std::string Told(News& news, const raft::GroupStatus& status) {
  ::testing::internal::CaptureStderr();
  news.Tell(status, /*snapshots=*/0);
  return ::testing::internal::GetCapturedStderr();
}

// Or an operator sees a change of leader and no reason for it.
TEST(News, SaysOnceThatTheDiskHangsAndOnceThatItAnswers) {
  LogSettings settings;
  settings.outputs = {"stderr"};
  ASSERT_TRUE(SetUpLog(settings).ok());
  News news("", "");
  raft::GroupStatus status;
  EXPECT_EQ(Told(news, status), "");
  status.disk_stalled = true;
  EXPECT_THAT(Told(news, status), ::testing::HasSubstr("log are stalled"));
  EXPECT_EQ(Told(news, status), "");
  status.disk_stalled = false;
  EXPECT_THAT(Told(news, status), ::testing::HasSubstr("log complete again"));
}

}  // namespace
}  // namespace cairn::node
