#include "cmd/cairn-bench/load/process_usage.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "tests/kv/client/fake_cluster.h"

namespace cairn::bench {
namespace {

TEST(ListenerSearch, FindsLocalListeners) {
  const kv::client::testing::FakeCluster cluster(2);
  EXPECT_EQ(FindListeners(cluster.endpoints()), std::vector{getpid()});
}

TEST(ListenerSearch, LeavesOutOtherMachines) {
  const kv::client::testing::FakeCluster cluster(1);
  kv::client::Endpoint elsewhere = cluster.endpoints()[0];
  elsewhere.target.replace(0, elsewhere.target.find(':'), "192.0.2.1");
  EXPECT_TRUE(FindListeners({elsewhere}).empty());
}

TEST(ProcessUsage, IsKnownWhileTheProcessRuns) {
  const auto usage = UsageOf(getpid());
  ASSERT_TRUE(usage.has_value());
  EXPECT_GT(usage->cpu.count(), 0);
  EXPECT_GT(usage->peak_bytes, 1 << 20);
  constexpr pid_t kBeyondAll = (1 << 22) + 1;  // Linux has no larger ones.
  EXPECT_FALSE(UsageOf(kBeyondAll).has_value());
}

}  // namespace
}  // namespace cairn::bench
