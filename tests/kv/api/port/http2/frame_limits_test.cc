#include "kv/api/port/http2/frame_limits.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

TEST(FrameLimits, AllowsASteadyRateButSavesUpOnlyOneBurst) {
  for (const auto allow :
       {&FrameLimits::AllowReset, &FrameLimits::AllowSettings, &FrameLimits::AllowEmptyFrame}) {
    FrameLimits limits(std::chrono::seconds(5));
    FrameLimits::Clock::time_point now;
    for (int i = 0; i < 200'000; ++i) ASSERT_TRUE((limits.*allow)(now += std::chrono::seconds(1)));
    int burst = 0;
    while (burst < 1'000'000 && (limits.*allow)(now)) ++burst;
    EXPECT_GT(burst, 100);
    EXPECT_LT(burst, 1'000'000);
  }
}

TEST(FrameLimits, RejectsTheThirdEarlyPing) {
  FrameLimits limits(std::chrono::seconds(5));
  FrameLimits::Clock::time_point now;
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(limits.AllowPing(now += std::chrono::seconds(5)));
  for (const bool allowed : {true, true, false})
    EXPECT_EQ(limits.AllowPing(now += std::chrono::seconds(4)), allowed);
}

}  // namespace
}  // namespace cairn::kv::api
