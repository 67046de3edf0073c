#include "jepsen/checker/counter.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::counter_test {
namespace {

using History = std::vector<CounterOperation>;

CounterOperation Take(Call call, std::int64_t value = 0) {
  return {.call = call, .counter = "c", .value = value};
}
CounterOperation Read(Call call, std::int64_t value) {
  return {.call = call, .counter = "c", .is_read = true, .value = value};
}

TEST(Counters, EachGetsTheNextNumber) {
  EXPECT_THAT(CheckCounters(History{Read(Ok(3, 0, 1), 0), Take(Ok(1, 0, 10), 2), Take(Ok(2, 0, 10), 1),
                                    Read(Ok(3, 5, 11), 2), Take(Unknown(4, 8)), Take(Ok(1, 12, 13), 4)}),
              IsLegal());
}

TEST(Counters, NoNumberIsGivenTwice) {
  EXPECT_THAT(CheckCounters(History{Take(Ok(1, 0, 10), 1), Take(Ok(2, 0, 10), 1)}),
              Breaks("duplicate value", "took c 1"));
}

TEST(Counters, ALaterNumberIsHigher) {
  EXPECT_THAT(CheckCounters(History{Take(Ok(1, 0, 10), 2), Take(Ok(2, 11, 12), 1)}),
              Breaks("order", "and after that had ended"));
  EXPECT_THAT(CheckCounters(History{Take(Ok(1, 0, 10), 1), Read(Ok(2, 11, 12), 0)}),
              Breaks("order", "read c 0"));
}

TEST(Counters, FindsASkippedNumber) {
  EXPECT_THAT(CheckCounters(History{Take(Ok(1, 0, 10), 2)}),
              Breaks("number skipped", "nobody can have taken 1"));
  EXPECT_THAT(CheckCounters(History{Take(Ok(1, 0, 10), 2), Take(Unknown(2, 11))}),
              Breaks("number skipped", "nobody can have taken 1"));
  EXPECT_THAT(CheckCounters(History{Take(Unknown(1, 0)), Read(Ok(1, 0, 10), 1'000'000'000'000)}),
              Breaks("number skipped", "nobody can have taken 2"));
}

// Tries every order, and every choice of the unknown ones that happened.
bool HasOrder(const History& history) {
  std::vector<std::size_t> order(history.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    for (unsigned applied = 0; applied < (1U << history.size()); ++applied) {
      std::int64_t counter = 0;
      std::int64_t now = 0;
      bool fits = true;
      for (const std::size_t i : order) {
        const CounterOperation& operation = history[i];
        if (!operation.call.ok() && (applied >> i & 1U) == 0) continue;
        now = std::max(now, operation.call.start);
        fits = fits && now <= operation.call.latest();
        if (!operation.is_read) ++counter;
        fits = fits && (!operation.call.ok() || operation.value == counter);
      }
      if (fits) return true;
    }
  } while (std::next_permutation(order.begin(), order.end()));
  return false;
}

TEST(Counters, AgreesWithEveryOrderOfRandomHistories) {
  std::mt19937 random(5);
  int legal = 0;
  for (int round = 0; round < 4000; ++round) {
    History history;
    for (std::int64_t i = 0; i < 5; ++i) {
      const std::int64_t start = random() % 8;
      const Call call = Ok(i, start, start + static_cast<std::int64_t>(random() % 8));
      if (random() % 3 == 0) {
        history.push_back(Take(Unknown(i, start)));
      } else if (random() % 3 == 0) {
        history.push_back(Read(call, random() % 4));
      } else {
        history.push_back(Take(call, 1 + random() % 4));
      }
    }
    const bool right = HasOrder(history);
    legal += right ? 1 : 0;
    ASSERT_EQ(CheckCounters(history).valid(), right) << "round " << round;
  }
  EXPECT_GT(legal, 100);
  EXPECT_LT(legal, 3900);
}

}  // namespace
}  // namespace cairn::jepsen::counter_test
