#include "kv/lease/lease_table.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "raft/base/rng.h"

namespace cairn::kv::test {
namespace {

GrantedLease Until(std::uint64_t deadline) { return {.ttl_seconds = 5, .deadline = ClusterTime{deadline}}; }

TEST(LeaseTable, FindsWhatWasAddedAndNotWhatWasRemoved) {
  LeaseTable table;
  EXPECT_EQ(table.Find(LeaseId{1}), std::nullopt);
  table.Add(LeaseId{1}, Until(10));
  EXPECT_EQ(table.Find(LeaseId{1}), Until(10));
  EXPECT_EQ(table.size(), 1U);
  table.Remove(LeaseId{1});
  EXPECT_EQ(table.Find(LeaseId{1}), std::nullopt);
  EXPECT_TRUE(table.ListByDeadline().empty());
}

TEST(LeaseTable, ListsDueLeasesInOrderUpToTheLimit) {
  LeaseTable table;
  table.Add(LeaseId{1}, Until(30));
  table.Add(LeaseId{2}, Until(10));
  table.Add(LeaseId{3}, Until(20));
  EXPECT_TRUE(table.DueBy(ClusterTime{9}, 9).empty());
  const std::vector<LeaseTable::Position> due = table.DueBy(ClusterTime{20}, 9);
  ASSERT_EQ(due.size(), 2U);
  EXPECT_EQ(due[0].second, LeaseId{2});
  EXPECT_EQ(due[1].second, LeaseId{3});
  EXPECT_EQ(table.DueBy(ClusterTime{20}, 9, due[0]), std::vector{due[1]});
  EXPECT_EQ(table.DueBy(ClusterTime{99}, 2), due);
  table.SetDeadline(LeaseId{2}, ClusterTime{40});
  EXPECT_EQ(table.ListByDeadline(), (std::vector{LeaseId{3}, LeaseId{1}, LeaseId{2}}));
}

TEST(LeaseTable, AgreesWithAMapUnderRandomChanges) {
  Rng rng(11);
  LeaseTable table;
  std::map<LeaseId, ClusterTime> model;
  for (int step = 0; step < 5000; ++step) {
    const LeaseId id{static_cast<std::int64_t>(rng.Below(50)) - 25};
    const ClusterTime deadline{rng.Below(30)};
    if (!model.contains(id)) {
      table.Add(id, Until(deadline.value()));
      model[id] = deadline;
    } else if (rng.Chance(1, 3)) {
      table.Remove(id);
      model.erase(id);
    } else {
      table.SetDeadline(id, deadline);
      model[id] = deadline;
    }
    std::vector<std::pair<ClusterTime, LeaseId>> order;
    for (const auto& [lease, until] : model) order.emplace_back(until, lease);
    std::sort(order.begin(), order.end());
    std::vector<LeaseId> ids;
    for (const auto& [until, lease] : order) ids.push_back(lease);
    ASSERT_EQ(table.ListByDeadline(), ids);
    ASSERT_EQ(table.size(), model.size());
  }
}

TEST(LeaseTableDeathTest, DuplicateAndUnknownLeasesAreFatal) {
  LeaseTable table;
  table.Add(LeaseId{1}, Until(10));
  EXPECT_DEATH(table.Add(LeaseId{1}, Until(10)), "granted twice");
  EXPECT_DEATH(table.Remove(LeaseId{2}), "no lease 2");
  EXPECT_DEATH(table.SetDeadline(LeaseId{2}, ClusterTime{1}), "no lease 2");
}

}  // namespace
}  // namespace cairn::kv::test
