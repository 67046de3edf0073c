#include "cmd/cairn-bench/compare/load_driver.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <thread>

#include "cmd/cairn-bench/load/process_usage.h"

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
  const Clock::time_point began = Clock::now();
  const ExternalCpu with_us({});
  const ExternalCpu without_us({getpid()});
  Compute();
  const std::chrono::duration<double> time = Clock::now() - began;
  const double ours = std::chrono::duration<double>(kWork) / time / std::thread::hardware_concurrency();
  // In this order: if we have to wait in between, others are busy, and the second is the higher for it.
  const double less = without_us.Share();
  EXPECT_LT(less, with_us.Share() - ours / 2);
}

}  // namespace
}  // namespace cairn::bench
