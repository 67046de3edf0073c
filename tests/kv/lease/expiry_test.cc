#include "kv/lease/expiry.h"

#include <gtest/gtest.h>

#include <string>

#include "raft/base/join_text.h"

namespace cairn::kv::test {
namespace {

class ExpiryQueueTest : public testing::Test {
 protected:
  // IDs from 1 to `count`. The highest has the earliest deadline.
  void Grant(std::size_t count) {
    for (std::size_t id = 1; id <= count; ++id)
      table_.Add(LeaseId{static_cast<std::int64_t>(id)},
                 {.ttl_seconds = 1, .deadline = ClusterTime{1000 - id}});
  }
  std::vector<LeaseId> Due(std::uint64_t time = 1000) {
    return queue_.Next(table_, ClusterTime{time}, 2, [&](LeaseId id, const GrantedLease& /*lease*/) {
      ++asked_;
      return id.value() > held_above_ && time < 2000 ? std::optional(ClusterTime{2000}) : std::nullopt;
    });
  }
  std::string Listed() { return JoinText(Due(), " "); }

  LeaseTable table_;
  ExpiryQueue queue_;
  std::int64_t held_above_ = INT64_MAX;
  int asked_ = 0;
};

TEST_F(ExpiryQueueTest, ASmallBacklogGoesByDeadline) {
  Grant(2 * ExpiryQueue::kMinPassEntries - 1);
  EXPECT_EQ(Listed(), "31 30");
}

TEST_F(ExpiryQueueTest, APassRepeatsLeasesUntilTheyAreRemovedOrRenewed) {
  Grant(2 * ExpiryQueue::kMinPassEntries);
  EXPECT_EQ(Listed(), "1 2");
  table_.Remove(LeaseId{1});
  table_.SetDeadline(LeaseId{3}, ClusterTime{1001});
  EXPECT_EQ(Listed(), "2 4");
}

TEST_F(ExpiryQueueTest, LaterLeasesWaitForTheEndOfThePass) {
  Grant(2 * ExpiryQueue::kMaxPassEntries + 3);
  EXPECT_EQ(Listed(), "4 5");
  for (std::size_t entry = 0; entry < ExpiryQueue::kMaxPassEntries; ++entry) {
    for (const LeaseId id : Due()) table_.Remove(id);
  }
  EXPECT_EQ(Listed(), "3 2");
}

TEST_F(ExpiryQueueTest, LeasesThatAreAlwaysRenewedLateHoldUpNoOther) {
  Grant(2);
  EXPECT_EQ(Listed(), "2 1");
  table_.Add(LeaseId{3}, {.ttl_seconds = 1, .deadline = ClusterTime{1500}});
  for (const LeaseId id : {LeaseId{1}, LeaseId{2}}) table_.SetDeadline(id, ClusterTime{1600});
  EXPECT_EQ(JoinText(Due(1700), " "), "3 1");
}

TEST_F(ExpiryQueueTest, ALeaseThatWaitsHoldsUpNoOtherAndIsNotVisitedUntilItsTime) {
  Grant(3);
  held_above_ = 1;
  EXPECT_EQ(Listed(), "1");
  table_.Remove(LeaseId{1});
  asked_ = 0;
  EXPECT_TRUE(Due(1999).empty());
  EXPECT_EQ(asked_, 0);
  EXPECT_EQ(JoinText(Due(2000), " "), "2 3");
}

}  // namespace
}  // namespace cairn::kv::test
