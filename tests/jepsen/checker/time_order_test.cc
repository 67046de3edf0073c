#include "jepsen/checker/time_order.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace cairn::jepsen {
namespace {

TEST(TimeOrder, AllowsConcurrentOperations) {
  EXPECT_TRUE(FindRealTimeViolations(
                  {{.position = 2, .start = 0, .latest = 10}, {.position = 1, .start = 10, .latest = 20}})
                  .empty());
}

TEST(TimeOrder, FindsARealTimeViolation) {
  const auto found = FindRealTimeViolations({{.position = 2, .start = 0, .latest = 9, .operation = 7},
                                             {.position = 1, .start = 10, .latest = 20, .operation = 8}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].first, 8U);
  EXPECT_EQ(found[0].second, 7U);
}

TEST(TimeOrder, EqualPositionsAreUnordered) {
  EXPECT_TRUE(FindRealTimeViolations(
                  {{.position = 1, .start = 0, .latest = 1}, {.position = 1, .start = 5, .latest = 6}})
                  .empty());
}

// The definition, tried on every pair.
TEST(TimeOrder, AgreesWithEveryPairOfRandomOperations) {
  std::mt19937 random(7);
  for (int round = 0; round < 2000; ++round) {
    std::vector<OrderedOperation> placed;
    for (std::size_t i = 0; i < 5; ++i) {
      const std::int64_t start = random() % 10;
      placed.push_back({static_cast<std::int64_t>(random() % 4), start,
                        start + static_cast<std::int64_t>(random() % 5), i});
    }
    const bool wrong = std::any_of(placed.begin(), placed.end(), [&](const OrderedOperation& a) {
      return std::any_of(placed.begin(), placed.end(), [&](const OrderedOperation& b) {
        return a.position < b.position && b.latest < a.start;
      });
    });
    ASSERT_EQ(!FindRealTimeViolations(placed).empty(), wrong) << "round " << round;
  }
}

}  // namespace
}  // namespace cairn::jepsen
