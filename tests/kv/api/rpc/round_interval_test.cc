#include "kv/api/rpc/round_interval.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

class RoundIntervalTest : public testing::Test {
 protected:
  // Returns the interval in microseconds after a period of 100 ms.
  std::int64_t After(int calls, std::size_t in_flight, int waited_ms) {
    for (int i = 0; i < calls; ++i) interval_.CountCall(in_flight);
    delay += std::chrono::milliseconds(waited_ms);
    interval_.Update(std::chrono::milliseconds(100));
    return interval_.get() / std::chrono::microseconds(1);
  }

  static inline std::chrono::nanoseconds delay{1};
  RoundInterval interval_{[] { return delay; }};
};

TEST_F(RoundIntervalTest, FollowsTheClientsCycleOnBusyCores) {
  EXPECT_EQ(After(5000, 100, 30), 0) << "the delay before the load says nothing";
  EXPECT_EQ(After(5000, 100, 30), 666);
  EXPECT_EQ(After(500, 100, 30), RoundInterval::kMax.count());
}

TEST_F(RoundIntervalTest, IsZeroWithIdleCoresOrFewClients) {
  After(5000, 100, 30);
  EXPECT_EQ(After(5000, 100, 1), 0);
  EXPECT_EQ(After(5000, 16, 30), 0);
  EXPECT_EQ(After(0, 0, 30), 0);
}

}  // namespace
}  // namespace cairn::kv::api
