#include "raft/replica/fairness/delay_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace cairn::raft {
namespace {

// A saturated path that completes one item per millisecond, after a round trip.
class DelayWindowTest : public testing::Test {
 protected:
  static constexpr std::size_t kItem = 64 << 10;

  // Returns the completed items.
  int Simulate(int milliseconds, std::uint64_t round_trip) {
    int completed = 0;
    for (int i = 0; i < milliseconds; ++i, ++now_) {
      if (!path_.empty() && path_.front().began.value() + round_trip <= now_) {
        latency_ = now_ - path_.front().began.value();
        window_.Completed(path_.front(), MonotonicTime{now_}, /*allowed_delay_ms=*/5);
        path_.pop_front();
        ++completed;
      }
      while (path_.size() * kItem < window_.size())
        path_.push_back({.cost = kItem, .ahead = path_.size() * kItem, .began = MonotonicTime{now_}});
    }
    return completed;
  }

  DelayWindow window_{2 * kItem};
  std::deque<DelayWindow::Sample> path_;
  std::uint64_t now_ = 0;
  std::uint64_t latency_ = 0;
};

TEST_F(DelayWindowTest, KeepsTheRateWithAShortBacklogThatDoesNotCreepUp) {
  Simulate(1000, 2);
  EXPECT_EQ(Simulate(20'000, 2), 20'000);
  EXPECT_LE(latency_, 12U);
}

TEST_F(DelayWindowTest, RegainsTheRateWhenThePathBecomesLonger) {
  Simulate(1000, 2);
  Simulate(5000, 100);
  EXPECT_EQ(Simulate(1000, 100), 1000);
}

TEST_F(DelayWindowTest, OneStallDoesNotRaiseTheTarget) {
  Simulate(1000, 2);
  Simulate(1000, 2000);
  Simulate(1000, 2);
  EXPECT_LE(latency_, 14U);
}

}  // namespace
}  // namespace cairn::raft
