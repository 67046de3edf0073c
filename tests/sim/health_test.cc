#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "tests/sim/cluster.h"
#include "tests/sim/supervised/supervised_cluster.h"

namespace cairn::sim {
namespace {

// A loaded cluster. No member may crash.
class SimulatedHealth : public testing::TestWithParam<std::uint64_t> {
 protected:
  using Level = kv::Degradation::Level;

  SimulatedHealth() {
    cluster_.StartAll();
    cluster_.AddClients(8);
    cluster_.Run(cluster_.rng().Between(2 * kSecond, 4 * kSecond));
    Observe();
  }

  void Observe() {
    cluster_.clock().After(100 * kMillisecond, [this] { Observe(); });
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
      SimSupervisor& member = *supervised_.Of(id);
      cairn::v1::MemberDetails details;
      member.supervisor().Describe(member.TakeFacts(), details);
      if (!details.symptom().empty()) had_symptom_.insert(id);
      if (member.level() != Level::kNone) ever_degraded_.insert(id);
    }
  }

  Level LevelOf(std::uint64_t id) { return supervised_.Of(id)->level(); }

  // Takes one second.
  void ExpectAllServeExcept(std::uint64_t stalled) {
    std::multimap<std::uint64_t, std::shared_ptr<Cluster::Response>> responses;
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
      if (id == stalled) continue;
      responses.emplace(id, cluster_.Put(id, "k"));
      responses.emplace(id, cluster_.Read(id, "k"));
    }
    cluster_.Run(kSecond);
    for (const auto& [id, response] : responses)
      EXPECT_TRUE(response->status.ok()) << "member " << id << ": " << response->status;
  }

  void StallOne(std::uint64_t stalled) {
    cluster_.member(stalled).StallApplier(60 * kSecond);
    cluster_.Run(4 * kSecond);
    for (int second = 5; second <= 20; ++second) {
      SCOPED_TRACE(second);
      ExpectAllServeExcept(stalled);
      ASSERT_NE(cluster_.Leader(), stalled);
      ASSERT_EQ(LevelOf(stalled), Level::kStalled);
    }
    cluster_.HealAndCheck();
    EXPECT_TRUE(cluster_.RunUntil([&] { return LevelOf(stalled) == Level::kNone; }, 5 * kSecond));
    EXPECT_EQ(ever_degraded_, std::set{stalled});
  }

  std::uint64_t Term() { return cluster_.process(cluster_.Leader().value()).status().term.value(); }

  Cluster cluster_{
      {.members = 3 + GetParam() % 2 * 2, .seed = GetParam(), .member = Cluster::SmallOptions()}};
  SupervisedCluster& supervised_ = cluster_.supervised();
  std::set<std::uint64_t> had_symptom_;
  std::set<std::uint64_t> ever_degraded_;
};

TEST_P(SimulatedHealth, TheOthersServeWithinFiveSecondsOfALeadersStall) {
  const std::uint64_t term = Term();
  StallOne(cluster_.Leader().value());
  EXPECT_EQ(Term(), term + 1);
}

TEST_P(SimulatedHealth, AStalledFollowerIsDegradedWithoutAnElection) {
  const std::uint64_t term = Term();
  StallOne(cluster_.Leader().value() % cluster_.size() + 1);
  EXPECT_EQ(Term(), term);
}

TEST_P(SimulatedHealth, EqualStallsChangeNothing) {
  const std::uint64_t term = Term();
  for (int round = 0; round < 5; ++round) {
    const SimClock::Micros stall = cluster_.rng().Between(2 * kSecond, 15 * kSecond);
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id)
      cluster_.member(id).StallApplier(stall + cluster_.rng().Below(stall / 10));
    cluster_.Run(stall + stall / 10 + cluster_.rng().Below(5 * kSecond));
  }
  cluster_.HealAndCheck();
  EXPECT_EQ(had_symptom_.size(), cluster_.size());
  EXPECT_TRUE(ever_degraded_.empty());
  EXPECT_EQ(Term(), term);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SimulatedHealth, testing::Range<std::uint64_t>(1, 3));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, SimulatedHealth, testing::Range<std::uint64_t>(3, 7));

}  // namespace
}  // namespace cairn::sim
