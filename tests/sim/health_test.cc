#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "kv/health/health_policy.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

// A loaded cluster whose members drive a HealthPolicy as kv/node/parts/watchdog.cc does. None may crash.
class SimulatedHealth : public testing::TestWithParam<std::uint64_t> {
 protected:
  using Level = kv::Degradation::Level;
  static constexpr SimClock::Micros kInterval = kv::health::kSampleInterval.count() * kMillisecond;

  struct Watchdog {
    kv::health::HealthPolicy policy{0};
    SimClock::Micros next_exchange = 0;
    Level level = Level::kNone;
  };

  SimulatedHealth() {
    cluster_.StartAll();
    cluster_.AddClients(8);
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id)
      cluster_.clock().After(cluster_.rng().Below(kInterval), [this, id] { Check(id); });
    cluster_.Run(cluster_.rng().Between(2 * kSecond, 4 * kSecond));
  }

  void Check(std::uint64_t id) {
    cluster_.clock().After(kInterval, [this, id] { Check(id); });
    Watchdog& own = watchdogs_[id];
    SimProcess& process = cluster_.process(id);
    const raft::GroupStatus status = process.status();
    own.policy.AddSample({.time = cluster_.member(id).local_time(),
                          .duties = {{.name = status.log_waits_since ? "writing the log" : nullptr,
                                      .progress = status.log_waits_since.value_or(0)},
                                     {.name = status.applied < status.commit ? "applying entries" : nullptr,
                                      .progress = status.applied.value()},
                                     {.name = status.flush_overdue ? "flushing the store" : nullptr,
                                      .blocks_requests = false}}},
                         status, /*serves=*/status.leader.has_value());
    if (own.policy.wants_reports() && cluster_.clock().now() >= own.next_exchange) return ExchangeReports(id);
    const auto decision = own.policy.Decide({.members = *process.database().members(), .raft = status});
    own.level = decision.level;
    if (own.level != Level::kNone) ever_degraded_.insert(id);
    if (decision.transfer_to) process.TransferLeadership(decision.transfer_to, [](const absl::Status&) {});
  }

  void ExchangeReports(std::uint64_t id) {
    had_symptom_.insert(id);
    watchdogs_[id].next_exchange = cluster_.clock().now() + kSecond;
    for (std::uint64_t peer = 1; peer <= cluster_.size(); ++peer) {
      if (peer == id) continue;
      cluster_.clock().After(cluster_.rng().Below(50 * kMillisecond),
                             [this, id, peer, report = watchdogs_[id].policy.own_report()] {
                               watchdogs_[peer].policy.AddReport(report);
                               watchdogs_[id].policy.AddReport(watchdogs_[peer].policy.own_report());
                             });
    }
  }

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
      ASSERT_EQ(watchdogs_[stalled].level, Level::kStalled);
    }
    cluster_.HealAndCheck();
    EXPECT_TRUE(cluster_.RunUntil([&] { return watchdogs_[stalled].level == Level::kNone; }, 5 * kSecond));
    EXPECT_EQ(ever_degraded_, std::set{stalled});
  }

  std::uint64_t Term() { return cluster_.process(cluster_.Leader().value()).status().term.value(); }

  Cluster cluster_{
      {.members = 3 + GetParam() % 2 * 2, .seed = GetParam(), .member = Cluster::SmallOptions()}};
  std::map<std::uint64_t, Watchdog> watchdogs_;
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

INSTANTIATE_TEST_SUITE_P(Seeds, SimulatedHealth, testing::Range<std::uint64_t>(1, 7));

}  // namespace
}  // namespace cairn::sim
