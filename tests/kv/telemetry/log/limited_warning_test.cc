#include "kv/telemetry/log/limited_warning.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "kv/telemetry/log/log.h"

namespace cairn::kv {
namespace {

TEST(LimitedWarning, LogsABurstAndCountsTheRest) {
  ASSERT_TRUE(SetUpLog({}).ok());
  LimitedWarning warning("failed");
  const auto now = LimitedWarning::Clock::now();
  testing::internal::CaptureStderr();
  for (int i = 0; i < LimitedWarning::kBurst + 7; ++i) warning.Log("early", now);
  warning.Log("late", now + LimitedWarning::kWindow);
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_EQ(std::ranges::count(log, '\n'), LimitedWarning::kBurst + 1);
  EXPECT_THAT(log, testing::EndsWith("failed cause=late suppressed=7\n"));
}

}  // namespace
}  // namespace cairn::kv
