// The four rules of docs/internals/leases.md, from the view of holders that renew as etcd's Go client does.
// The Oracle checks the second one in every test.

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>

#include "tests/sim/cluster.h"
#include "tests/sim/holder.h"
#include "tests/sim/slow_run.h"

namespace cairn::sim {
namespace {

using Micros = SimClock::Micros;

class LeaseRules : public testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::uint64_t kHolders = 8;

  LeaseRules() {
    cluster_.oracle().AssumeExactClocks();
    cluster_.StartAll();
    cluster_.Run(2 * kSecond);
  }

  std::uint64_t Leader() { return cluster_.Leader().value(); }
  std::uint64_t Follower() {
    return (Leader() + cluster_.rng().Below(cluster_.size() - 1)) % cluster_.size() + 1;
  }
  Micros Now() { return cluster_.clock().now(); }

  // Spreads the renewals over their period. The holders stay away from `avoided`.
  void Hold(std::int64_t ttl, std::uint64_t avoided = 0) {
    for (std::uint64_t number = 1; number <= kHolders; ++number) {
      std::uint64_t member = number % cluster_.size() + 1;
      if (member == avoided) member = Follower();
      holders_.emplace_back(cluster_, number, ttl, member).Start();
      cluster_.Run(static_cast<Micros>(ttl) * kSecond / 3 / kHolders);
    }
    cluster_.Run(kSecond + cluster_.rng().Below(kSecond));
  }
  void SlowDown(Micros sync) {
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.member(id).SlowDown(sync, 0);
    cluster_.Run(4 * kSecond + cluster_.rng().Below(kSecond));
  }
  void StallDisks() {
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.member(id).StallDisk(3600 * kSecond);
  }
  void Transfer() {
    std::optional<absl::Status> moved;
    cluster_.process(Leader()).TransferLeadership(raft::NodeId{Follower()},
                                                  [&moved](const absl::Status& status) { moved = status; });
    ASSERT_TRUE(cluster_.RunUntil([&] { return moved.has_value(); }, 20 * kSecond));
    EXPECT_TRUE(moved->ok()) << *moved;
  }
  void KillHolders() {
    for (Holder& holder : holders_) holder.Die();
  }
  void CutPower() {
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.Crash(id, CrashKind::kPower);
    cluster_.Heal();
  }

  void ExpectWholeTtls() {
    for (const Holder& holder : holders_) {
      EXPECT_TRUE(holder.lease());
      EXPECT_EQ(holder.leases_lost(), 0U);
      EXPECT_EQ(holder.shortened(), 0U);
    }
  }
  // Whether each lease has ended within `limit` of its last response. Calls `step` meanwhile.
  testing::AssertionResult EndWithin(Micros limit, const std::function<void()>& step = {}) {
    for (bool all_ended = false; !all_ended; step ? step() : cluster_.Run(10 * kMillisecond)) {
      all_ended = true;
      for (const Holder& holder : holders_) {
        if (cluster_.oracle().HasExpired(holder.lease().value_or(0))) continue;
        all_ended = false;
        if (Now() > holder.responded_at() + limit) return testing::AssertionFailure() << "a lease lasts";
      }
    }
    return testing::AssertionSuccess();
  }

  Cluster cluster_{SlowRunOptions(8 * GetParam() + 1, 3 + GetParam() % 2 * 2)};
  std::deque<Holder> holders_;
};

TEST_P(LeaseRules, HoldersGetTheWholeTtlWhileAllDisksHang) {
  Hold(10);
  StallDisks();
  cluster_.Run(30 * kSecond);
  ExpectWholeTtls();
}

TEST_P(LeaseRules, HoldersKeepTheirLeasesWhenTheLeaderOfSlowDisksIsKilled) {
  const bool is_slower = GetParam() % 4 < 2;
  const std::uint64_t leader = Leader();
  Hold(is_slower ? 7 : 5, leader);
  SlowDown(is_slower ? kSecond : 600 * kMillisecond);
  ASSERT_EQ(Leader(), leader);
  cluster_.Crash(leader, CrashKind::kProcess);
  cluster_.Run(20 * kSecond);
  ExpectWholeTtls();
}

TEST_P(LeaseRules, HoldersKeepTheirLeasesThroughTransfersOnSlowDisks) {
  Hold(6);
  SlowDown(kSecond);
  for (int i = 0; i < 3; ++i) {
    Transfer();
    cluster_.Run(5 * kSecond + cluster_.rng().Below(kSecond));
  }
  ExpectWholeTtls();
}

TEST_P(LeaseRules, RenewalsThatReachedNoDiskHoldAfterAPowerLoss) {
  Hold(10);
  StallDisks();
  cluster_.Run(cluster_.rng().Between(kSecond, 20 * kSecond));
  KillHolders();
  CutPower();
  EXPECT_TRUE(EndWithin(16 * kSecond));
}

TEST_P(LeaseRules, RenewalsThatReachedNoDiskHoldInAForcedCluster) {
  Hold(10);
  StallDisks();
  cluster_.Run(cluster_.rng().Between(kSecond, 20 * kSecond));
  KillHolders();
  const std::uint64_t survivor = Follower();
  Micros believed = 0;
  for (const Holder& holder : holders_) believed = std::max(believed, holder.responded_at() + 10 * kSecond);
  cluster_.oracle().Disable();
  for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
    cluster_.Crash(id, CrashKind::kPower);
    if (id != survivor) cluster_.Retire(id);
  }
  cluster_.member(survivor).StallDisk(0);
  ASSERT_TRUE(cluster_.member(survivor).ForceNewCluster(raft::ClusterId{2}).ok());
  cluster_.Start(survivor);
  const auto has_none = [&] { return cluster_.process(survivor).database().leases().leases->size() == 0; };
  ASSERT_FALSE(has_none());
  ASSERT_TRUE(cluster_.RunUntil(has_none, 15 * kSecond));
  EXPECT_GE(Now(), believed);
}

TEST_P(LeaseRules, UnderOneLeaderADeadHoldersLeaseEndsWithinASecond) {
  Hold(5);
  Transfer();
  cluster_.Run(3 * kSecond);
  KillHolders();
  EXPECT_TRUE(EndWithin(6 * kSecond + 30 * kMillisecond));
}

TEST_P(LeaseRules, ElectionsDelayADeadHoldersEndByABound) {
  Hold(10);
  KillHolders();
  // The slack and the grace period, and for each of up to 16 elections its own time and one clock interval.
  EXPECT_TRUE(EndWithin(21 * kSecond + 16 * (50 + 400) * kMillisecond, [this] {
    Transfer();
    cluster_.Run(cluster_.rng().Between(1500 * kMillisecond, 2 * kSecond));
  }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, LeaseRules, testing::Range<std::uint64_t>(0, 4));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, LeaseRules, testing::Range<std::uint64_t>(4, 24));

}  // namespace
}  // namespace cairn::sim
