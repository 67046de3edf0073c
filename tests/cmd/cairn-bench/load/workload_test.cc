#include "cmd/cairn-bench/load/workload.h"

#include <gtest/gtest.h>

#include <atomic>

namespace cairn::bench {
namespace {

TEST(Workload, KeysAndValuesHaveTheirSizes) {
  std::atomic<std::int64_t> sequence = 0;
  WorkloadGenerator workload({.key_size = 32, .value_size = 256}, 0, sequence);
  EXPECT_EQ(workload.NextKey().size(), 32U);
  EXPECT_EQ(workload.NextValue().size(), 256U);
}

TEST(Workload, ARangeHasAsManyKeysAsAskedFor) {
  std::atomic<std::int64_t> sequence = 0;
  WorkloadGenerator workload({.key_size = 8, .key_space = 1000}, 0, sequence);
  for (int i = 0; i < 10'000; ++i) {
    const WorkloadRange range = workload.NextRange(100);
    EXPECT_EQ(std::stoi(range.end) - std::stoi(range.first), 100);
    EXPECT_LE(std::stoi(range.end), 1000);
  }
}

}  // namespace
}  // namespace cairn::bench
