#include "jepsen/report/time_slices.h"

#include <gtest/gtest.h>

#include <numeric>

#include "jepsen/report/run_report.h"

namespace cairn::jepsen::report {
namespace {

struct Sum {
  int value = 0;
  void Merge(const Sum& other) { value += other.value; }
};

std::vector<int> ValuesOf(const TimeSlices<Sum>& slices) {
  std::vector<int> values;
  for (const Sum& sum : slices.values()) values.push_back(sum.value);
  return values;
}

TEST(TimeSlices, AreTwiceAsWideWhenThereWouldBeTooMany) {
  TimeSlices<Sum> slices(/*width=*/10, /*most=*/4);
  for (const Nanoseconds time : {0, 9, 10, 39}) ++slices.At(time).value;
  EXPECT_EQ(ValuesOf(slices), (std::vector{2, 1, 0, 1}));

  ++slices.At(40).value;
  EXPECT_EQ(slices.width(), 20);
  EXPECT_EQ(ValuesOf(slices), (std::vector{3, 1, 1}));
}

TEST(TimeSlices, AreTheSameInWhateverOrderTimesArrive) {
  TimeSlices<Sum> rising(1, 8);
  TimeSlices<Sum> falling(1, 8);
  for (int time = 0; time < 1000; ++time) {
    ++rising.At(time).value;
    ++falling.At(999 - time).value;
  }
  EXPECT_EQ(ValuesOf(rising), ValuesOf(falling));
  EXPECT_EQ(rising.width(), 128);
  const std::vector<int> values = ValuesOf(rising);
  EXPECT_EQ(std::accumulate(values.begin(), values.end(), 0), 1000);
}

TEST(TimeSlices, CoarserOnesKeepTheCountsAndThePercentiles) {
  TimeSlices<OutcomeStats> fine(1000, 64);
  OutcomeStats all;
  for (int i = 0; i < 50; ++i) {
    fine.At(i * 1000).Add(CallOutcome::kOk, i);
    all.Add(CallOutcome::kOk, i);
  }
  fine.At(0).Add(CallOutcome::kFail, 1'000'000);
  const TimeSlices<OutcomeStats> coarse = fine.Coarser(64);
  ASSERT_EQ(coarse.values().size(), 1U);
  EXPECT_EQ(coarse.values()[0].Count(CallOutcome::kOk), 50);
  EXPECT_EQ(coarse.values()[0].Count(CallOutcome::kFail), 1);
  EXPECT_EQ(coarse.values()[0].latencies().Percentile(0.5), all.latencies().Percentile(0.5));
  EXPECT_EQ(coarse.values()[0].latencies().max(), 49) << "what was refused has no latency";
}

}  // namespace
}  // namespace cairn::jepsen::report
