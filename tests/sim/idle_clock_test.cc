// The bounds of docs/internals/leases.md in a cluster whose lease clock runs without entries. Times are in
// milliseconds.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <functional>

#include "kv/lease/slack.h"
#include "raft/base/assert.h"
#include "raft/core/core_state.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

class IdleClock : public testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::int64_t kElectionTimeout = 300;
  // The grace period, and a turn of the Lessor with its commit.
  static constexpr std::int64_t kExpiryDelay = kv::kLeaseGrace.count() + 120;
  static constexpr std::int64_t kRounding = 2;
  static constexpr std::int64_t kLongLease = 1;

  IdleClock() {
    cluster_.StartAll();
    cluster_.Run(2 * kSecond);
  }

  std::int64_t Now() { return static_cast<std::int64_t>(cluster_.clock().now() / kMillisecond); }
  std::uint64_t Leader() { return cluster_.Leader().value(); }

  void Await(const std::function<bool()>& condition) {
    CAIRN_ASSERT(cluster_.RunUntil(condition, 600 * kSecond), "seed {}", GetParam());
  }

  // Returns the real time of the deadline.
  std::int64_t Grant(std::int64_t id, std::int64_t ttl) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(id);
    grant.set_ttl(ttl);
    const std::int64_t deadline = Now() + 1000 * ttl;
    const auto response = cluster_.Propose(
        Leader(), kv::EncodeCommand(kv::CommandKind::kLeaseGrant, grant.SerializeAsString()));
    Await([&] { return response->status.ok(); });
    return deadline;
  }

  void ExpectExpiry(std::int64_t id, std::int64_t deadline, std::int64_t delay_max) {
    Await([&] { return !cluster_.oracle().store().leases().contains(id); });
    EXPECT_GE(Now(), deadline) << "lease " << id;
    EXPECT_LE(Now(), deadline + kExpiryDelay + delay_max) << "lease " << id;
  }

  // Real time less cluster time, by a new entry. All deadlines move by as much as this does.
  std::int64_t MeasureLag() {
    const raft::Core& core = cluster_.process(Leader()).replica().core();
    const auto put = cluster_.Put(Leader(), "k");
    cluster_.Run(100);
    const std::int64_t lag = Now() - static_cast<std::int64_t>(core.status().time.value());
    Await([&] { return put->status.ok(); });
    return lag;
  }

  // Runs `change` until there is a new leader, and returns by how much that may delay a deadline.
  std::int64_t ChangeLeader(const std::function<void()>& change) {
    const std::uint64_t time = cluster_.process(Leader()).database().leases().time.value();
    std::int64_t idle_loss = 5000;
    for (const auto& [id, lease] : cluster_.oracle().store().leases())
      idle_loss = std::min(
          idle_loss, std::max<std::int64_t>(300, static_cast<std::int64_t>(lease.deadline - time) / 50));
    const raft::Term term = cluster_.process(Leader()).status().term;
    const std::int64_t began = Now();
    change();
    Await([&] { return cluster_.Leader() && cluster_.process(Leader()).status().term > term; });
    const std::int64_t leaderless = Now() - began;
    cluster_.net().Heal();
    cluster_.Run(200 * kMillisecond);
    return leaderless + kElectionTimeout + idle_loss;
  }

  // The leader is cut off while its next clock entry is in flight, so that a whole interval is lost.
  std::int64_t DiscardClockEntry() {
    const std::uint64_t old = Leader();
    const raft::Core& core = cluster_.process(old).replica().core();
    const raft::Index before = core.status().last.index;
    while (core.status().last.index == before) cluster_.Run(150);  // Less than the network's latency.
    const raft::EntryId entry = core.status().last;
    const std::int64_t delay_max = ChangeLeader([&] { cluster_.Isolate(old); });
    Await([&] { return core.status().last.term > entry.term; });
    EXPECT_FALSE(raft::Inspect(core).log.Matches(entry));
    return delay_max;
  }

  std::int64_t RestartAll() {
    return ChangeLeader([&] {
      for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.Crash(id, CrashKind::kPower);
      cluster_.StartAll();
    });
  }

  std::int64_t TransferTo(std::uint64_t id) {
    if (id == Leader()) return 0;
    return ChangeLeader(
        [&] { cluster_.process(Leader()).TransferLeadership(raft::NodeId{id}, [](const absl::Status&) {}); });
  }

  Cluster cluster_{
      {.members = 3 + GetParam() % 2 * 2, .seed = GetParam(), .member = Cluster::SmallOptions()}};
};

TEST_P(IdleClock, KeepsTimeWithAnEntryEveryFiveSeconds) {
  Grant(kLongLease, 3600);
  const std::int64_t lag = MeasureLag();
  cluster_.Run(cluster_.rng().Between(10 * kSecond, 15 * kSecond));
  const std::uint64_t entries = cluster_.oracle().applied();
  cluster_.Run(30 * kSecond);
  EXPECT_LE(cluster_.oracle().applied() - entries, 6U);
  EXPECT_LE(std::abs(MeasureLag() - lag), kRounding);
}

TEST_P(IdleClock, LeaderChangesOnlyDelayDeadlinesAndWithinTheBound) {
  const std::int64_t long_deadline =
      Grant(kLongLease, static_cast<std::int64_t>(cluster_.rng().Between(200, 400)));
  std::int64_t total_delay_max = 0;
  std::int64_t lag = MeasureLag();
  const auto expect_delay = [&](std::int64_t delay_max) {
    const std::int64_t delay = MeasureLag() - lag;
    EXPECT_GE(delay, -kRounding);
    EXPECT_LE(delay, delay_max);
    lag += delay;
    total_delay_max += delay_max;
  };
  for (std::int64_t lease = kLongLease + 1; Now() + 40'000 < long_deadline; ++lease) {
    cluster_.Run(cluster_.rng().Between(kSecond, 25 * kSecond));
    const std::uint64_t old = Leader();
    expect_delay(cluster_.rng().Chance(1, 4) ? RestartAll() : DiscardClockEntry());
    // The old leader has seen a time beyond this deadline.
    const std::int64_t deadline = Grant(lease, 2);
    const std::int64_t delay_max = TransferTo(old);
    ExpectExpiry(lease, deadline, delay_max);
    expect_delay(delay_max + kRounding);
  }
  ExpectExpiry(kLongLease, long_deadline, total_delay_max + static_cast<std::int64_t>(kv::kMaxSlackMs));
}

INSTANTIATE_TEST_SUITE_P(Seeds, IdleClock, testing::Range<std::uint64_t>(1, 3));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, IdleClock, testing::Range<std::uint64_t>(3, 7));

TEST(DriftingClock, NeverGoesBack) {
  const Conditions slow{.drift_ppm = -20'000};
  for (SimClock::Micros now = 0; now < 5 * kMillisecond; ++now)
    ASSERT_LE(slow.LocalTime(now), slow.LocalTime(now + 1)) << now;
}

}  // namespace
}  // namespace cairn::sim
