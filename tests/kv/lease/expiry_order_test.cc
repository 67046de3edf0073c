#include "kv/lease/expiry_order.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <string>

namespace cairn::kv::test {
namespace {

class ExpiryOrderTest : public testing::Test {
 protected:
  // IDs from 1 to `count`. The highest has the earliest deadline.
  void Grant(std::size_t count) {
    for (std::size_t id = 1; id <= count; ++id)
      table_.Add(LeaseId{static_cast<std::int64_t>(id)},
                 {.ttl_seconds = 1, .deadline = ClusterTime{1000 - id}});
  }
  std::vector<LeaseId> Due() { return order_.Next(table_, ClusterTime{1000}); }
  std::string Listed() { return fmt::format("{}", fmt::join(Due(), " ")); }

  LeaseTable table_;
  ExpiryOrder order_{2};
};

TEST_F(ExpiryOrderTest, ASmallBacklogGoesByDeadline) {
  Grant(2 * ExpiryOrder::kMinPassEntries - 1);
  EXPECT_EQ(Listed(), "31 30");
}

TEST_F(ExpiryOrderTest, APassRepeatsLeasesUntilTheyAreRemovedOrRenewed) {
  Grant(2 * ExpiryOrder::kMinPassEntries);
  EXPECT_EQ(Listed(), "1 2");
  table_.Remove(LeaseId{1});
  table_.SetDeadline(LeaseId{3}, ClusterTime{1001});
  EXPECT_EQ(Listed(), "2 4");
}

TEST_F(ExpiryOrderTest, LaterLeasesWaitForTheEndOfThePass) {
  Grant(2 * ExpiryOrder::kMaxPassEntries + 3);
  EXPECT_EQ(Listed(), "4 5");
  for (std::size_t entry = 0; entry < ExpiryOrder::kMaxPassEntries; ++entry) {
    for (const LeaseId id : Due()) table_.Remove(id);
  }
  EXPECT_EQ(Listed(), "3 2");
}

}  // namespace
}  // namespace cairn::kv::test
