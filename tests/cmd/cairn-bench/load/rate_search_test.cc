#include "cmd/cairn-bench/load/rate_search.h"

#include <gtest/gtest.h>

#include <chrono>

namespace cairn::bench {
namespace {

constexpr std::chrono::milliseconds kSearchP99{100};

// One second against a server that is slow above `capacity`.
Measurement RunWithCapacity(double rate, double capacity) {
  Measurement run;
  run.options.rate = rate;
  run.seconds = 1;
  for (int i = 0; i < static_cast<int>(rate); ++i)
    run.stats.RecordSuccess({}, rate > capacity ? 2 * kSearchP99 : kSearchP99 / 2, /*found=*/true);
  run.total = run.stats.Total();
  return run;
}

TEST(RateSearch, EndsWithinATenthBelowTheCapacity) {
  for (const double capacity : {1100.0, 4000.0, 12'900.0, 13'000.0}) {
    const auto found =
        FindHighestRate(13'000, kSearchP99, [&](double rate) { return RunWithCapacity(rate, capacity); });
    ASSERT_TRUE(found.ok()) << found.status();
    EXPECT_LE(found->PerSecond(), capacity);
    EXPECT_GE(found->PerSecond(), 0.9 * capacity);
  }
}

TEST(RateSearch, FailsIfNoRateHoldsOrARunFails) {
  EXPECT_FALSE(FindHighestRate(1000, kSearchP99, [](double rate) { return RunWithCapacity(rate, 0); }).ok());
  const auto lose_event = [](double /*rate*/) { return absl::DataLossError("an event is missing"); };
  EXPECT_TRUE(absl::IsDataLoss(FindHighestRate(1000, kSearchP99, lose_event).status()));
}

TEST(RateSearch, LowLatencyAloneDoesNotHoldARate) {
  const Measurement good = RunWithCapacity(1000, 1000);
  EXPECT_TRUE(HoldsRate(good, kSearchP99));
  Measurement run = good;
  run.total.errors = 1;
  EXPECT_FALSE(HoldsRate(run, kSearchP99));
  run = good;
  run.watch_lag_seconds = 2;
  EXPECT_FALSE(HoldsRate(run, kSearchP99));
  run = good;
  run.options.rate = 2000;
  EXPECT_FALSE(HoldsRate(run, kSearchP99));
}

}  // namespace
}  // namespace cairn::bench
