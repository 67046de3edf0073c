#include "raft/replica/throttle.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "raft/replica/replica.h"
#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

TEST(Throttle, WhatWasTakenBeyondTheCreditIsOwedUntilItIsLetGo) {
  Throttle throttle(100);
  throttle.Tick(true);
  throttle.Took(1, 350);
  throttle.Tick(true);
  throttle.Tick(true);
  EXPECT_EQ(throttle.Room(99), 0U);
  throttle.Tick(true);
  EXPECT_EQ(throttle.Room(99), 1U);
  throttle.Took(1, 350);
  throttle.Tick(false);
  EXPECT_EQ(throttle.Room(99), 99U);
}

TEST(Throttle, NeitherAPauseNorOneSmallEntryLetsAFloodIn) {
  Throttle throttle(100);
  throttle.Took(2, 400);
  throttle.Took(1, 1);
  for (int tick = 0; tick < 1000; ++tick) throttle.Tick(true);
  EXPECT_EQ(throttle.Room(9999), 11U);
}

// A leader whose entries kPeer acknowledges, and kOther does not.
class ReplicaThrottle : public ::testing::Test {
 protected:
  static constexpr std::size_t kCommandBytes = 1000;

  static ReplicaOptions OneCommandATick() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.lane_of = [](std::string_view command) {
      return command == "!" ? Lane::kUrgent : Lane::kOrdinary;
    };
    options.max_lag_bytes = 20 * kCommandBytes;
    options.throttled_bytes_per_second = 100 * kCommandBytes;
    options.max_pinned_bytes = 100 * kCommandBytes;
    options.snapshot_count = 1;
    options.margin_entries = 1;
    return options;
  }

  ReplicaThrottle() {
    node_.Lead();
    node_.AcknowledgeAll(kOther);
  }

  // Ten commands come in each tick. Returns how many the log has taken.
  std::uint64_t Flood(int ticks, bool other_answers = true) {
    const Index before = node_.last();
    for (int tick = 0; tick < ticks; ++tick) {
      if (other_answers) node_.DeliverInTerm(kOther, node_.term(), HeartbeatReply{});
      for (int i = 0; i < 10; ++i) node_.Propose(std::string(kCommandBytes, 'x'));
      node_.Tick();
      node_.AcknowledgeAll(kPeer);
      node_.Settle();
    }
    return node_.last().value() - before.value();
  }

  OneReplica node_{OneCommandATick()};
};

TEST_F(ReplicaThrottle, AFollowerThatIsFarBehindSlowsWritesUntilItHasCaughtUp) {
  EXPECT_EQ(Flood(2), 20U);
  EXPECT_EQ(node_.metrics.throttled, 0U);
  EXPECT_EQ(Flood(30), 30U);
  EXPECT_EQ(node_.metrics.throttled, 1U);
  node_.AcknowledgeAll(kOther);
  EXPECT_EQ(Flood(1), 280U);
}

TEST_F(ReplicaThrottle, UrgentCommandsPass) {
  Flood(5);
  const Index before = node_.last();
  node_.Propose("!");
  node_.Turn();
  EXPECT_EQ(node_.last(), Next(before));
}

TEST_F(ReplicaThrottle, OneThatIsSilentSlowsNobody) {
  Flood(25, /*other_answers=*/false);
  EXPECT_EQ(Flood(5, /*other_answers=*/false), 50U);
}

TEST_F(ReplicaThrottle, TheLogIsKeptForItUpToABoundAndThenItSlowsNobody) {
  const auto flush = [&] { node_.replica.OnFlushed({.term = node_.term(), .index = node_.last()}); };
  Flood(5);
  flush();
  EXPECT_THAT(node_.log.releases, ::testing::ElementsAre(Index{1}));
  EXPECT_EQ(Flood(30), 30U);
  flush();
  EXPECT_EQ(node_.log.releases.back(), Previous(node_.last()));
  Flood(1);
  EXPECT_EQ(Flood(5), 50U);
}

}  // namespace
}  // namespace cairn::raft
