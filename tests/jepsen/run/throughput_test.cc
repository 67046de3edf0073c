#include "jepsen/run/throughput.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::jepsen {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

const WorkloadKind kRegister{.name = "register", .summary = "", .start = nullptr, .min_rate = 20};
const WorkloadKind kLock{.name = "lock", .summary = "", .start = nullptr, .min_rate = 2};

TEST(Throughput, OneWorkloadNeedsItsMinimumRate) {
  EXPECT_EQ(CheckThroughput({{&kRegister, 200}}, seconds(10), {}), "");
  EXPECT_EQ(CheckThroughput({{&kRegister, 199}}, seconds(10), {}),
            "19.9 operations a second succeeded, and 20.0 are needed for a verdict");
}

TEST(Throughput, EachOfSeveralWorkloadsNeedsItsShare) {
  EXPECT_EQ(CheckThroughput({{&kRegister, 1000}, {&kLock, 10}}, seconds(10), {}), "");
  EXPECT_THAT(CheckThroughput({{&kRegister, 1000}, {&kLock, 9}}, seconds(10), {}),
              HasSubstr("0.9 operations a second of lock"));
  EXPECT_THAT(CheckThroughput({{&kRegister, 100}, {&kLock, 50}}, seconds(10), {}),
              HasSubstr("and 20.0 are needed"));
}

TEST(Throughput, AnExplicitMinimumOverridesTheDefaults) {
  EXPECT_EQ(CheckThroughput({{&kRegister, 10}, {&kLock, 0}}, seconds(10), 1), "");
  EXPECT_NE(CheckThroughput({{&kRegister, 1000}, {&kLock, 10}}, seconds(10), 500), "");
}

}  // namespace
}  // namespace cairn::jepsen
