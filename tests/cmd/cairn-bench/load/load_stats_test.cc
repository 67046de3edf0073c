#include "cmd/cairn-bench/load/load_stats.h"

#include <gtest/gtest.h>

#include <chrono>

namespace cairn::bench {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

TEST(LoadStats, BucketsBySecond) {
  LoadStats stats;
  stats.RecordSuccess(milliseconds(900), milliseconds(5), /*found=*/true);
  stats.RecordSuccess(milliseconds(1100), milliseconds(7), /*found=*/true);
  stats.RecordFailure(milliseconds(1200), milliseconds(100), "no leader");
  ASSERT_EQ(stats.series().values().size(), 2U);
  EXPECT_EQ(stats.series().values()[0].latencies.max(), 5'000'000);
  EXPECT_EQ(stats.series().values()[1].latencies.max(), 7'000'000);
  EXPECT_EQ(stats.series().values()[1].errors, 1);
  EXPECT_EQ(stats.last_response(), milliseconds(1300));
}

// A thread that saw only the beginning has narrower slices than one that saw the end.
TEST(LoadStats, MergesSlicesOfDifferentWidths) {
  LoadStats brief;
  LoadStats lengthy;
  brief.RecordSuccess(seconds(3), milliseconds(5), /*found=*/false);
  lengthy.RecordSuccess(seconds(2), milliseconds(5), /*found=*/true);
  lengthy.RecordSuccess(minutes(15), milliseconds(5), /*found=*/true);
  for (const auto& [into, other] : {std::pair{brief, lengthy}, std::pair{lengthy, brief}}) {
    LoadStats merged = into;
    merged.Merge(other);
    EXPECT_EQ(merged.series().width(), 2'000'000'000);
    EXPECT_EQ(merged.series().values()[1].latencies.count(), 2);
    EXPECT_EQ(merged.Total().latencies.count(), 3);
    EXPECT_EQ(merged.not_found(), 1);
  }
}

TEST(LoadStats, KeepsAFewErrorTexts) {
  LoadStats stats;
  for (int i = 0; i < 100; ++i) stats.RecordFailure(seconds(0), seconds(0), std::to_string(i));
  stats.RecordFailure(seconds(0), seconds(0), "0");
  EXPECT_EQ(stats.error_texts().size(), 8U);
  EXPECT_EQ(stats.error_texts().at("0"), 2);
  EXPECT_EQ(stats.Total().errors, 101);
}

}  // namespace
}  // namespace cairn::bench
