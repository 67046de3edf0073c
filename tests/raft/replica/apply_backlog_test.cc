#include "raft/replica/apply_backlog.h"

#include <gtest/gtest.h>

namespace cairn::raft {
namespace {

TEST(ApplyWindow, MatchesTheAppliersThroughput) {
  ApplyWindow window(15);
  const std::size_t unlimited = window.size();
  window.RecordLatency(60'000, 15);
  EXPECT_EQ(window.size(), unlimited);
  window.RecordLatency(10'000, 1000);  // Ten in a tick.
  EXPECT_EQ(window.size(), 150U);
  window.RecordLatency(150, 15);
  EXPECT_EQ(window.size(), 150U);
}

TEST(ApplyWindow, GrowsAgainAfterASlowRequest) {
  ApplyWindow window(15);
  window.RecordLatency(1, 6000);
  EXPECT_EQ(window.size(), 1U) << "or nothing would ever be applied again";
  for (int i = 0; i < 10; ++i) window.RecordLatency(1, 0);
  EXPECT_EQ(window.size(), 1024U);
}

// A backlog whose window holds two entries, with all entries up to 6 applied.
ApplyBacklog SlowBacklog() {
  ApplyBacklog backlog(Index{}, {.entries = 100, .bytes = 100, .wait_ticks = 15});
  backlog.Submitted(Index{2}, ClusterTime{}, 0, 0);
  backlog.Applied(Index{2}, 15);
  backlog.Submitted(Index{6}, ClusterTime{}, 0, 15);
  backlog.Applied(Index{6}, 45);
  return backlog;
}

TEST(ApplyBacklog, EntriesThatWaitForASlowDiskLeaveTheWindowUntilTheyCommit) {
  ApplyBacklog backlog = SlowBacklog();
  EXPECT_EQ(backlog.EntryBudget(Index{8}), 0U);
  for (std::uint64_t tick = 46; tick <= 75; ++tick) backlog.Tick(Index{8}, tick);
  EXPECT_EQ(backlog.EntryBudget(Index{8}), 2U);
  backlog.Submitted(Index{8}, ClusterTime{}, 0, 75);
  EXPECT_EQ(backlog.EntryBudget(Index{8}), 0U);
}

TEST(ApplyBacklog, AnExemptEntryTakesNoPlaceInTheWindow) {
  ApplyBacklog backlog = SlowBacklog();
  backlog.Exempt(Index{7});
  EXPECT_EQ(backlog.EntryBudget(Index{8}), 1U);
}

}  // namespace
}  // namespace cairn::raft
