#include "cmd/cairn-bench/compare/load_driver.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <thread>

#include "cmd/cairn-bench/load/process_usage.h"
#include "tests/eventually.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::milliseconds kWork{200};

void Compute() {
  const std::chrono::nanoseconds before = UsageOf(getpid())->cpu;
  while (UsageOf(getpid())->cpu - before < kWork) {
  }
}

// To who leaves us out, we are one of the others.
TEST(ExternalCpu, CountsOnlyUnrelatedProcesses) {
  double ours = 0;
  double difference = 0;
  // A stall between the samples makes the two shares cover different periods.
  const auto measure_without_stall = [&] {
    const Clock::time_point began = Clock::now();
    const ExternalCpu with_us({});
    const ExternalCpu without_us({getpid()});
    const Clock::time_point work_began = Clock::now();
    Compute();
    const std::chrono::duration<double> time = Clock::now() - work_began;
    ours = std::chrono::duration<double>(kWork) / time / std::thread::hardware_concurrency();
    const double less = without_us.Share();
    difference = with_us.Share() - less;
    return Clock::now() - began - time < kWork / 10;
  };
  ASSERT_TRUE(Eventually(measure_without_stall));
  EXPECT_GT(difference, ours / 2);
}

}  // namespace
}  // namespace cairn::bench
