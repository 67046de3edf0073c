#include "jepsen/checker/sets.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::sets_test {
namespace {

using History = std::vector<SetOperation>;

SetOperation Add(Call call, std::int64_t element) { return {.call = call, .set = "s", .element = element}; }
SetOperation Read(Call call, std::vector<std::int64_t> elements) {
  return {.call = call, .set = "s", .is_read = true, .elements = std::move(elements)};
}

TEST(Sets, LaterReadsContainAnAddedElement) {
  const Analysis analysis =
      CheckSets(History{Add(Ok(1, 0, 10), 1), Read(Ok(2, 5, 15), {1}), Add(Unknown(3, 0), 2),
                        Read(Ok(2, 20, 30), {1}), Read(Ok(2, 40, 50), {2, 1}), Add(Failed(1, 0, 9), 3)});
  EXPECT_THAT(analysis, IsLegal());
  EXPECT_TRUE(analysis.notes().empty());
}

TEST(Sets, ALostElementIsNeverSeenAgain) {
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 0, 10), 1), Read(Ok(2, 11, 15), {})}),
              Breaks("lost element", "1 was in s at 0.000 s (added by process 1"));
}

TEST(Sets, AReadConfirmsAnAddOfUnknownOutcome) {
  EXPECT_THAT(CheckSets(History{Add(Unknown(1, 0), 1), Read(Ok(2, 5, 6), {1}), Read(Ok(3, 7, 8), {})}),
              Breaks("lost element", "read by process 2"));
}

TEST(Sets, AStaleReadMissesWhatLaterOnesHave) {
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 0, 10), 1), Read(Ok(2, 11, 15), {}), Read(Ok(2, 16, 20), {1})}),
              Breaks("stale read", "and later reads have it again"));
}

TEST(Sets, FindsUnknownAndDuplicateElements) {
  EXPECT_THAT(CheckSets(History{Read(Ok(2, 5, 6), {1})}), Breaks("unknown element", "which nobody added"));
  EXPECT_THAT(CheckSets(History{Add(Failed(1, 0, 1), 1), Read(Ok(2, 5, 6), {1})}),
              Breaks("refused element", "whose add had been refused"));
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 0, 1), 1), Read(Ok(2, 5, 6), {1, 1})}),
              Breaks("duplicate element", "read 1 twice"));
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 7, 8), 1), Read(Ok(2, 5, 6), {1})}),
              Breaks("order", "had ended before"));
}

TEST(Sets, TwoReadersSeeElementsComeInTheSameOrder) {
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 0, 99), 1), Add(Ok(2, 0, 99), 2), Read(Ok(3, 0, 99), {1}),
                                Read(Ok(4, 0, 99), {2})}),
              Breaks("order", "each have an element that the other one misses"));
}

TEST(Sets, AddsFollowRealTimeOrder) {
  // No read began after the add of 1 had ended, yet who sees 2 cannot miss 1.
  EXPECT_THAT(CheckSets(History{Add(Ok(1, 0, 10), 1), Read(Ok(3, 5, 30), {2}), Add(Ok(2, 15, 20), 2)}),
              Breaks("order", "had ended before"));
}

TEST(Sets, AddsAfterTheLastReadAreUnchecked) {
  const Analysis analysis = CheckSets(History{Read(Ok(2, 0, 1), {}), Add(Ok(1, 2, 3), 1)});
  EXPECT_THAT(analysis, IsLegal());
  ASSERT_EQ(analysis.notes().size(), 1U);
  EXPECT_THAT(analysis.notes()[0], testing::StartsWith("1 elements were added after the last read"));
}

// Tries every order of all operations, and leaves out any of the unknown ones.
bool HasOrder(const History& history) {
  std::vector<std::size_t> order(history.size());
  std::iota(order.begin(), order.end(), 0);
  unsigned certain = 0;
  for (const std::size_t i : order) certain |= history[i].call.ok() ? 1U << i : 0U;
  do {
    for (unsigned applied = 0; applied < (1U << history.size()); ++applied) {
      if ((applied & certain) != certain) continue;
      std::vector<std::int64_t> set;
      std::int64_t now = 0;
      bool fits = true;
      for (const std::size_t i : order) {
        const SetOperation& operation = history[i];
        if (!operation.call.ok() && (operation.is_read || (applied >> i & 1U) == 0)) continue;
        now = std::max(now, operation.call.start);
        fits = fits && now <= operation.call.latest();
        if (!operation.is_read) {
          set.push_back(operation.element);
          continue;
        }
        std::vector<std::int64_t> read = operation.elements;
        std::sort(read.begin(), read.end());
        std::sort(set.begin(), set.end());
        fits = fits && read == set;
      }
      if (fits) return true;
    }
  } while (std::next_permutation(order.begin(), order.end()));
  return false;
}

TEST(Sets, AgreesWithEveryOrderOfRandomHistories) {
  std::mt19937 random(11);
  int legal = 0;
  for (int round = 0; round < 3000; ++round) {
    History history;
    for (std::int64_t i = 0; i < 5; ++i) {
      const std::int64_t start = random() % 8;
      const Call call = random() % 5 == 0 ? Unknown(i, start)
                                          : Ok(i, start, start + static_cast<std::int64_t>(random() % 6));
      if (i < 3) {
        history.push_back(Add(call, i));
      } else {
        std::vector<std::int64_t> elements;
        for (std::int64_t element = 0; element < 3; ++element) {
          if (random() % 2 == 0) elements.push_back(element);
        }
        history.push_back(Read(Ok(i, start, start + static_cast<std::int64_t>(random() % 6)), elements));
      }
    }
    const bool right = HasOrder(history);
    legal += right ? 1 : 0;
    ASSERT_EQ(CheckSets(history).valid(), right) << "round " << round;
  }
  EXPECT_GT(legal, 100);
  EXPECT_LT(legal, 2900);
}

}  // namespace
}  // namespace cairn::jepsen::sets_test
