#include "cmd/cairn-bench/load/watcher_group.h"

#include <gtest/gtest.h>

#include <string>

#include "cmd/cairn-bench/load/connections.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::bench {
namespace {

class WatcherGroupTest : public ::testing::Test {
 protected:
  void Put() {
    std::string value(kStampBytes, '\0');
    WatcherGroup::Stamp(value, Clock::now());
    cluster_.Put("07", value);
  }

  kv::client::testing::FakeCluster cluster_{1};
  Phase phase_;
  const std::vector<std::shared_ptr<grpc::Channel>> channels_ = Connect(cluster_.endpoints(), 3).value();
  const std::unique_ptr<WatcherGroup> watcher_group_ =
      WatcherGroup::Create({.watchers = 3}, channels_, phase_).value();
};

TEST_F(WatcherGroupTest, CountsEachMeasuredPutOnceForEachWatcher) {
  Put();  // Warms up.
  phase_.BeginMeasuring(/*total=*/0);
  cluster_.Put("08", "of somebody else");
  Put();
  Put();
  const absl::StatusOr<LoadStats> stats = watcher_group_->WaitForEvents(/*puts=*/2);
  ASSERT_TRUE(stats.ok()) << stats.status();
  EXPECT_EQ(stats->Total().latencies.count(), 6);
}

TEST_F(WatcherGroupTest, ReportsThreadUtilization) {
  phase_.BeginMeasuring(/*total=*/0);
  const Clock::time_point deadline = Clock::now() + std::chrono::seconds(20);
  for (std::int64_t puts = 1; watcher_group_->busy() == 0; ++puts) {
    ASSERT_LT(Clock::now(), deadline);
    Put();
    ASSERT_TRUE(watcher_group_->WaitForEvents(puts).ok());
  }
}

TEST_F(WatcherGroupTest, FailsIfEventsAreMissing) {
  phase_.BeginMeasuring(/*total=*/0);
  Put();
  cluster_.Kill(0);
  EXPECT_TRUE(absl::IsUnavailable(watcher_group_->WaitForEvents(/*puts=*/2).status()));
}

}  // namespace
}  // namespace cairn::bench
