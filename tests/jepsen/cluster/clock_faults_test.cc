#include "jepsen/cluster/clock_faults.h"

#include <gtest/gtest.h>

namespace cairn::jepsen {
namespace {

using std::chrono::seconds;

TEST(ClockGain, BoundsDifferOnlyDuringAFault) {
  const ClockGain::Time start{};
  ClockGain gain;
  gain.Begin(3000, start);
  EXPECT_EQ(gain.LowerBound(), seconds(0));
  EXPECT_EQ(gain.UpperBound(start + seconds(4)), seconds(1 + 8));
  gain.End(start + seconds(5));
  EXPECT_EQ(gain.LowerBound(), seconds(1 + 10));
  EXPECT_EQ(gain.UpperBound(start + seconds(99)), seconds(1 + 10));
}

TEST(ClockGain, AJumpGainsAtMostAnElectionTimeout) {
  ClockGain gain;
  gain.Begin(1000, {});
  EXPECT_EQ(gain.UpperBound(ClockGain::Time() + seconds(9)), seconds(1));
}

TEST(ClockGain, ASlowClockDoesNotReduceTheGain) {
  ClockGain gain;
  gain.Begin(300, {});
  EXPECT_EQ(gain.UpperBound(ClockGain::Time() + seconds(9)), seconds(1));
}

}  // namespace
}  // namespace cairn::jepsen
