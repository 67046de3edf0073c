#include "raft/replica/throttle.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "raft/replica/replica.h"
#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

TEST(Throttle, ADeficitCarriesOverUntilThrottlingEnds) {
  Throttle throttle(100);
  throttle.Tick(true);
  throttle.Consume(350);
  throttle.Tick(true);
  throttle.Tick(true);
  EXPECT_TRUE(throttle.Budget(99).empty());
  throttle.Tick(true);
  EXPECT_EQ(throttle.Budget(99).bytes, 50U);
  throttle.Consume(350);
  throttle.Tick(false);
  EXPECT_EQ(throttle.Budget(99).bytes, LogBudget().bytes);
}

TEST(Throttle, TheBurstAfterAPauseIsBounded) {
  Throttle throttle(100);
  for (int tick = 0; tick < 1000; ++tick) throttle.Tick(true);
  EXPECT_EQ(throttle.Budget(99).bytes, 1000U);
}

// A leader whose entries kPeer acknowledges, and kOther does not.
class ReplicaThrottle : public ::testing::Test {
 protected:
  static constexpr std::size_t kCommandBytes = 1000;

  static ReplicaOptions OneCommandATick() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.priority_of = [](std::string_view command) {
      return command == "!" ? Priority::kUrgent : Priority::kOrdinary;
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
  std::uint64_t Flood(int ticks, bool other_responses = true) {
    const Index before = node_.last();
    for (int tick = 0; tick < ticks; ++tick) {
      if (other_responses) node_.DeliverInTerm(kOther, node_.term(), HeartbeatReply{});
      for (int i = 0; i < 10; ++i) node_.Propose(std::string(kCommandBytes, 'x'));
      node_.Tick();
      node_.AcknowledgeAll(kPeer);
      node_.Settle();
    }
    return node_.last().value() - before.value();
  }

  // A tick in which both followers get all.
  void KeepUp() {
    node_.Tick();
    node_.AcknowledgeAll(kPeer);
    node_.AcknowledgeAll(kOther);
    node_.Settle();
  }

  void Forward(std::size_t commands) {
    ForwardedProposals batch{.term = node_.term(), .proposals = {}};
    while (batch.proposals.size() < commands) {
      batch.proposals.emplace_back(ProposalId{.origin = 9, .sequence = ++forwarded_},
                                   Payload::FromString(std::string(kCommandBytes, 'f')));
    }
    node_.Deliver(kPeer, std::move(batch));
  }

  // The first letters of the commands in the log, but for urgent ones.
  [[nodiscard]] std::string Logged() const {
    std::string letters;
    for (const LogWrite& write : node_.log.writes) {
      for (const Entry& entry : write.entries) {
        if (entry.payload.size() == kCommandBytes) letters += entry.payload.bytes().front();
      }
    }
    return letters;
  }

  void Flush() { node_.replica.OnFlushed({.term = node_.term(), .index = node_.last()}); }

  std::uint64_t forwarded_ = 0;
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

TEST_F(ReplicaThrottle, AnInactiveFollowerDoesNotThrottle) {
  Flood(25, /*other_responses=*/false);
  EXPECT_EQ(Flood(5, /*other_responses=*/false), 50U);
}

TEST_F(ReplicaThrottle, RetentionAndThrottlingEndAtABound) {
  Flood(5);
  Flush();
  EXPECT_THAT(node_.log.releases, ::testing::ElementsAre(Index{1}));
  EXPECT_EQ(Flood(20), 20U);
  Flush();
  const Index flushed = node_.last();
  EXPECT_THAT(node_.log.releases, ::testing::ElementsAre(Index{1}));
  Flood(10);
  EXPECT_EQ(node_.log.releases.back(), Previous(flushed));
  EXPECT_EQ(Flood(5), 50U);
}

TEST_F(ReplicaThrottle, TheLogIsKeptForOneThatIsALittleBehindAndGoesWhenItHasCaughtUp) {
  Flood(2);
  Flush();
  EXPECT_THAT(node_.log.releases, ::testing::ElementsAre(Index{1}));
  KeepUp();
  KeepUp();
  EXPECT_EQ(node_.log.releases.back(), Previous(node_.last()));
}

TEST_F(ReplicaThrottle, ACompactionBacklogThrottlesWrites) {
  node_.machine.lags = true;
  KeepUp();
  Forward(10);
  KeepUp();
  EXPECT_EQ(Logged(), "ff");
  node_.machine.lags = false;
  KeepUp();
  EXPECT_EQ(Logged(), "ffffffffff");
}

TEST_F(ReplicaThrottle, OwnAndForwardedCommandsTakeTurnsAndUrgentOnesLetNoMoreIn) {
  node_.machine.lags = true;
  KeepUp();
  for (int i = 0; i < 10; ++i) node_.Propose(std::string(kCommandBytes, 'o'));
  Forward(10);
  for (int tick = 0; tick < 13; ++tick) {
    for (int i = 0; i < 20; ++i) {
      node_.Propose("!");
      node_.Turn();
    }
    KeepUp();
  }
  EXPECT_EQ(Logged(), "ffffffooooooff");
}

TEST_F(ReplicaThrottle, ForwardedCommandsAreRejectedWhileTheirSendersStillWait) {
  node_.machine.lags = true;
  KeepUp();
  Forward(100);
  for (int tick = 0; tick < 20; ++tick) KeepUp();  // A sixth of their time.
  EXPECT_THAT(node_.Sent<ForwardRejected>(kPeer), ::testing::IsEmpty());
  Forward(1);
  KeepUp();
  const std::vector<ForwardRejected> rejected = node_.Sent<ForwardRejected>(kPeer);
  ASSERT_EQ(rejected.size(), 1U);
  EXPECT_TRUE(rejected[0].overloaded);
  EXPECT_EQ(rejected[0].proposals.size() + Logged().size(), 101U) << "the one that came last is taken";
}

}  // namespace
}  // namespace cairn::raft
