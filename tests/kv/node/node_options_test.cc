#include "kv/node/node_options.h"

#include <gtest/gtest.h>

#include <set>

namespace cairn::kv::node {
namespace {

TEST(NodeOptions, EachStartLowersAllFlushThresholdsByOneShareOfUpToAQuarter) {
  const Settings settings;
  std::set<std::uint64_t> drawn;
  for (int start = 0; start < 10; ++start) {
    Resources resources = DetectResources(settings);
    const std::uint64_t permille = resources.flush_permille;
    drawn.insert(permille);
    EXPECT_EQ(DatabaseOptionsOf(settings, resources).store.flush_permille, permille);
    const raft::ReplicaOptions lowered = ReplicaOptionsOf(settings, resources, {});
    resources.flush_permille = 1000;
    const raft::ReplicaOptions full = ReplicaOptionsOf(settings, resources, {});
    EXPECT_EQ(lowered.snapshot_bytes, full.snapshot_bytes * permille / 1000);
    EXPECT_EQ(lowered.max_log_bytes, full.max_log_bytes * permille / 1000);
  }
  EXPECT_GT(drawn.size(), 1U);
  EXPECT_GE(*drawn.begin(), 750U);
  EXPECT_LE(*drawn.rbegin(), 1000U);
}

}  // namespace
}  // namespace cairn::kv::node
