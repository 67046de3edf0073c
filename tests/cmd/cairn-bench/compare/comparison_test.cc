#include "cmd/cairn-bench/compare/comparison.h"

#include <gtest/gtest.h>

namespace cairn::bench {
namespace {

TEST(RoundStats, HaveAMedianAndASpread) {
  const RoundStats odd = Summarize({30, 10, 20});
  EXPECT_EQ(odd.median, 20);
  EXPECT_EQ(odd.lowest, 10);
  EXPECT_EQ(odd.highest, 30);
  EXPECT_EQ(odd.Spread(), 1);
  EXPECT_EQ(Summarize({10, 40, 20, 30}).median, 25);
  EXPECT_EQ(Summarize({7}).Spread(), 0);
}

// The machine was four times as slow in the second round, for both.
TEST(RoundStats, RatioIsComputedPerRound) {
  const RoundStats ratio = Ratio({200, 50, 190}, {100, 25, 100});
  EXPECT_EQ(ratio.median, 2);
  EXPECT_EQ(ratio.lowest, 1.9);
  EXPECT_EQ(ratio.highest, 2);
}

}  // namespace
}  // namespace cairn::bench
