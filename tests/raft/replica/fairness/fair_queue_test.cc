#include "raft/replica/fairness/fair_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "raft/base/rng.h"

namespace cairn::raft {
namespace {

// An item is the letter of its connection.
class FairQueueTest : public testing::Test {
 protected:
  static Flow FlowOf(char letter, std::uint32_t user = 0) {
    return {.user = user, .connection = static_cast<std::uint32_t>(letter)};
  }
  void Push(char letter, int count, std::uint64_t cost = 1, std::uint32_t user = 0) {
    for (int i = 0; i < count; ++i) queue_.Push(FlowOf(letter, user), cost, letter);
  }
  std::string Pop(std::size_t count) {
    std::string letters;
    while (letters.size() < count) letters += queue_.Pop();
    return letters;
  }

  FairQueue<char> queue_{1};
};

TEST_F(FairQueueTest, SharesByCostAndNotByCalls) {
  Push('a', 100, 3);
  Push('b', 100, 1);
  EXPECT_EQ(Pop(12), "abbbabbbabbb");
}

TEST_F(FairQueueTest, MoreConnectionsGiveAUserNoLargerShare) {
  for (const char letter : {'a', 'b', 'c'}) Push(letter, 100, 1, /*user=*/1);
  Push('x', 100, 1, /*user=*/2);
  EXPECT_EQ(Pop(12), "axbxcxaxbxcx");
}

TEST_F(FairQueueTest, AnIdleFlowGoesFirstButSavesUpLittle) {
  Push('a', 200);
  Pop(100);
  Push('b', 100);
  EXPECT_EQ(Pop(11), "bbbbbababab");
}

TEST_F(FairQueueTest, ALaterChargeCountsWhileTheFlowIsIdle) {
  queue_.Charge(FlowOf('a'), 3);
  Push('a', 10);
  Push('b', 10);
  EXPECT_EQ(Pop(6), "bbbaba");
}

TEST_F(FairQueueTest, EndlessNewConnectionsStarveNobody) {
  queue_.Charge(FlowOf('a'), 1'000'000);
  Push('a', 10);
  std::string served;
  for (std::uint32_t connection = 1000; connection < 1060; ++connection) {
    queue_.Push({.connection = connection}, 1, 'n');
    served += Pop(1);
  }
  EXPECT_EQ(std::ranges::count(served, 'a'), 10);
}

TEST_F(FairQueueTest, OnlyAHeavierFlowIsDisplaced) {
  Push('a', 2, 10, /*user=*/1);
  Push('b', 5, 1, /*user=*/1);
  Push('x', 21, 1, /*user=*/2);
  EXPECT_EQ(queue_.DisplaceFor(FlowOf('a', 1), 1), std::nullopt);
  EXPECT_EQ(queue_.DisplaceFor(FlowOf('z', 3), 25), std::nullopt);
  EXPECT_EQ(queue_.DisplaceFor(FlowOf('z', 3), 1), 'a');
  EXPECT_EQ(queue_.DisplaceFor(FlowOf('y', 2), 1), 'x');
  EXPECT_EQ(queue_.RemoveHeaviest(), 'x');
}

TEST(FlowScheduler, RemembersABoundedNumberOfIdleFlows) {
  FlowScheduler scheduler(1);
  for (std::uint32_t i = 0; i < 3 * FlowScheduler::kMaxIdleFlows; ++i) {
    EXPECT_EQ(scheduler.Add({.user = i / 2, .connection = i}, 1), 0U);
    scheduler.Serve();
    ASSERT_LE(scheduler.flows(), FlowScheduler::kMaxIdleFlows);
  }
}

TEST(FairQueue, ServesEachFlowFromItsFrontAndRejectsFromItsBack) {
  Rng rng(1);
  FairQueue<std::pair<std::uint64_t, int>> queue(10);
  std::map<std::uint64_t, std::set<int>> expected;
  for (int i = 0; i < 20'000 || !queue.empty(); ++i) {
    if (i < 20'000 && (queue.empty() || rng.Chance(11, 20))) {
      const std::uint64_t flow = rng.Below(3) << 32 | rng.Below(rng.Chance(1, 2) ? 3 : 3000);
      queue.Push(Flow::Unpack(flow), 1 + rng.Below(50), {flow, i});
      expected[flow].insert(i);
      continue;
    }
    const bool serve = rng.Chance(9, 10);
    const auto [flow, item] = serve ? queue.Pop() : queue.RemoveHeaviest();
    std::set<int>& items = expected.at(flow);
    ASSERT_EQ(item, serve ? *items.begin() : *items.rbegin());
    items.erase(item);
    if (items.empty()) expected.erase(flow);
  }
  EXPECT_TRUE(expected.empty());
}

}  // namespace
}  // namespace cairn::raft
