#include "kv/api/backend/request_queue.h"

#include <gtest/gtest.h>

#include <thread>

namespace cairn::kv::api {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

TEST(CallCount, AwaitReturnsAtOnceAtZero) {
  CallCount count;
  EXPECT_TRUE(count.AwaitZero(Clock::now()));
  EXPECT_EQ(count.Begin(), 1U);
  EXPECT_EQ(count.Begin(), 2U);
  count.End();
  count.End();
  EXPECT_TRUE(count.AwaitZero(Clock::now()));
}

TEST(CallCount, AwaitTimesOutWhileACallIsInFlight) {
  CallCount count;
  count.Begin();
  EXPECT_FALSE(count.AwaitZero(Clock::now() + milliseconds(1)));
  EXPECT_EQ(count.value(), 1U);
}

TEST(CallCount, TheLastEndWakesTheWaiter) {
  CallCount count;
  for (int i = 0; i < 4; ++i) count.Begin();
  std::thread others([&count] {
    for (int i = 0; i < 4; ++i) count.End();
  });
  EXPECT_TRUE(count.AwaitZero(Clock::now() + std::chrono::seconds(20)));
  others.join();
}

}  // namespace
}  // namespace cairn::kv::api
