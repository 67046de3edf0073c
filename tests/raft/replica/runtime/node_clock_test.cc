#include "raft/replica/runtime/node_clock.h"

#include <gtest/gtest.h>

namespace cairn::raft {
namespace {

using std::chrono::milliseconds;

constexpr TickSchedule::Time kStart{std::chrono::seconds(1000)};

TEST(TickSchedule, ATickThatIsLateDoesNotPutOffTheNext) {
  TickSchedule plan(kStart, milliseconds(10));
  EXPECT_FALSE(plan.TakeDue(kStart + milliseconds(9)));
  EXPECT_TRUE(plan.TakeDue(kStart + milliseconds(13)));
  EXPECT_EQ(plan.next(), kStart + milliseconds(20));
}

// A process that was stopped for five seconds must not count 500 ticks without messages.
TEST(TickSchedule, AfterAStallOneTickStandsForAllThatWereMissed) {
  TickSchedule plan(kStart, milliseconds(10));
  const TickSchedule::Time awake = kStart + milliseconds(5003);
  EXPECT_TRUE(plan.TakeDue(awake));
  EXPECT_FALSE(plan.TakeDue(awake));
  EXPECT_EQ(plan.next(), awake + milliseconds(10));
}

TEST(TickSchedule, OnlyDeferredTicksAreMadeUpAfterAStall) {
  const TickSchedule::Time start;
  TickSchedule plan(start, std::chrono::milliseconds(10));
  plan.Defer(4);
  EXPECT_EQ(plan.next(), start + std::chrono::milliseconds(50));
  const auto ticks_at = [&](int milliseconds) {
    const auto now = start + std::chrono::milliseconds(milliseconds);
    int ticks = 0;
    while (plan.TakeDeferred(now) || plan.TakeDue(now)) ++ticks;
    return ticks;
  };
  EXPECT_EQ(ticks_at(25), 2);
  EXPECT_EQ(ticks_at(5000), 3);
}

}  // namespace
}  // namespace cairn::raft
