#include "raft/replica/runtime/tick_schedule.h"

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

}  // namespace
}  // namespace cairn::raft
