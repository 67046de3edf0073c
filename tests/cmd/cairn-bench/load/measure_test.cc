#include "cmd/cairn-bench/load/measure.h"

#include <gtest/gtest.h>

#include <chrono>

#include "tests/kv/client/fake_cluster.h"

namespace cairn::bench {
namespace {

TEST(Measure, CountsResponsesWithinTheDuration) {
  const kv::client::testing::FakeCluster cluster(1);
  ProgressLine progress("");
  const auto measurement =
      Measure({.endpoints = cluster.endpoints(), .duration = std::chrono::milliseconds(100), .warm_up = {}},
              progress);
  ASSERT_TRUE(measurement.ok()) << measurement.status();
  EXPECT_GE(measurement->seconds, 0.1);
  const std::int64_t in_time = measurement->total.latencies.count() - measurement->stats.late();
  EXPECT_DOUBLE_EQ(measurement->PerSecond(), static_cast<double>(in_time) / measurement->seconds);
}

}  // namespace
}  // namespace cairn::bench
