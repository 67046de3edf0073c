#include "kv/limits/shared_limit.h"

#include <gtest/gtest.h>

#include <vector>

#include "raft/base/rng.h"

namespace cairn::kv {
namespace {

class SharedLimitTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLimit = 1600;

  std::size_t TakeAll(const Holder& holder, raft::Priority priority = raft::Priority::kOrdinary) {
    const std::size_t before = shares_.size();
    while (SharedLimit::Share share = limit_.TryTake(holder, 1, priority))
      shares_.push_back(std::move(share));
    return shares_.size() - before;
  }

  SharedLimit limit_{kLimit};
  std::vector<SharedLimit::Share> shares_;
};

TEST_F(SharedLimitTest, AClientAloneGetsTheLimitAndTheUrgentReserve) {
  EXPECT_EQ(TakeAll({"u", "a:1"}), kLimit);
  EXPECT_EQ(TakeAll({"u", "a:1"}, raft::Priority::kUrgent), kLimit / 16);
  EXPECT_GT(TakeAll({"u", "a:2"}), 0U);
  EXPECT_GT(TakeAll({"u", "a:2"}, raft::Priority::kUrgent), 0U);
}

TEST_F(SharedLimitTest, ManyConnectionsLeaveAShareForOtherHostsAndManyHostsForOtherUsers) {
  for (std::uint32_t i = 0; i < 1000; ++i) TakeAll({"u", "a:1", i});
  EXPECT_GT(TakeAll({"u", "b:1"}), 40U);
  for (int i = 0; i < 1000; ++i) TakeAll({"u", std::to_string(i) + ":1"});
  EXPECT_GT(TakeAll({"v", "a:1"}), 40U);
}

TEST_F(SharedLimitTest, OthersGetTheirShareBackFromTheConnectionThatHoldsFarMore) {
  const SharedLimit::Share of_same_user = limit_.TryTake({"leaky", "a:2"}, 1);
  TakeAll({"leaky", "a:1"});
  std::vector<SharedLimit::Share> others;
  for (int i = 0; i < 1000; ++i) {
    const std::string user = std::to_string(i / 25);
    ASSERT_NE(others.emplace_back(limit_.TryTake({user, "a:3"}, 1)), nullptr) << i;
    limit_.ReclaimFor({user, "a:3"});
    ASSERT_FALSE(limit_.Reclaims(others.front()) || limit_.Reclaims(of_same_user));
    while (limit_.Reclaims(shares_.back())) shares_.pop_back();
  }
  EXPECT_EQ(limit_.used(), kLimit + kLimit / 64);
  EXPECT_FALSE(limit_.is_reclaiming());
}

TEST_F(SharedLimitTest, OthersDoNotWaitForAReclaimButStayWithinABound) {
  TakeAll({"", "a:1"});
  for (std::uint32_t i = 0; i < kLimit; ++i) {
    shares_.push_back(limit_.TryTake({"", "a:2", i / 50}, 1));
    limit_.ReclaimFor({"", "a:2", i / 50});
    ASSERT_EQ(shares_.back() != nullptr, i < kLimit / 10) << i;
    ASSERT_EQ(TakeAll({"", "a:1"}), 0U);
  }
  EXPECT_GT(TakeAll({"", "b:1"}), 0U);
}

TEST_F(SharedLimitTest, ALeakOverManyConnectionsTakesNothingFromASteadyOne) {
  shares_.push_back(limit_.TryTake({"", "a:1"}, kLimit / 6));
  for (std::uint32_t i = 0; i < 2 * kLimit; ++i) {
    shares_.push_back(limit_.TryTake({"", "a:2", i / 10}, 1));
    limit_.ReclaimFor({"", "a:2", i / 10});
    ASSERT_FALSE(limit_.is_reclaiming());
  }
}

TEST_F(SharedLimitTest, EqualsTakeNothingFromEachOther) {
  for (std::size_t i = 0; i < 2 * kLimit; ++i) {
    const std::string user = std::to_string(i % 3);
    shares_.push_back(limit_.TryTake({user, "a:1"}, 1));
    limit_.ReclaimFor({user, "a:1"});
    ASSERT_FALSE(limit_.is_reclaiming());
  }
}

TEST_F(SharedLimitTest, APoolOfConnectionsLeavesAShareForItsNeighbour) {
  for (std::uint32_t i = 0; i < 24; ++i) TakeAll({"", "a:1", i}, raft::Priority::kUrgent);
  EXPECT_GT(TakeAll({"", "a:2"}), 0U);
}

TEST_F(SharedLimitTest, TheClientWithMoreIsRejectedFirstAndNamed) {
  shares_.push_back(limit_.TryTake({"u", "a:1"}, 700));
  TakeAll({"u", "a:2"});
  EXPECT_GT(TakeAll({"u", "a:1"}), 0U);
  const LimitState state = limit_.state();
  EXPECT_TRUE(state.nearly_full);
  EXPECT_EQ(state.user + " " + state.address, "u a:2");
  EXPECT_EQ(state.rejections, 2U);
}

TEST_F(SharedLimitTest, NamesTheHostOfManyConnections) {
  for (int i = 0; i < 100; ++i) shares_.push_back(limit_.TryTake({"", "[::1]:" + std::to_string(i)}, 16));
  EXPECT_EQ(limit_.state().address, "[::1]");
  EXPECT_EQ(limit_.state().held, kLimit);
}

TEST_F(SharedLimitTest, TheTotalIsBoundedAndReturnsToZero) {
  Rng rng(1);
  for (int i = 0; i < 20'000; ++i) {
    const auto name = [&] { return std::to_string(rng.Below(30)); };
    if (auto share = limit_.TryTake({name(), name() + ":" + name()}, rng.Between(1, 9),
                                    static_cast<raft::Priority>(rng.Below(2))))
      shares_.push_back(std::move(share));
    if (rng.Chance(1, 3)) shares_[rng.Below(shares_.size())].reset();
    ASSERT_LT(limit_.used(), kLimit * 127 / 100);
  }
  EXPECT_GT(limit_.used(), kLimit);
  shares_.clear();
  EXPECT_EQ(limit_.used(), 0U);
}

}  // namespace
}  // namespace cairn::kv
