// When a leader's next batch leaves.
#include <gtest/gtest.h>

#include <string>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

// A leader with one uncommitted batch, and one proposal behind it.
class ReplicaBatches : public testing::Test {
 protected:
  static ReplicaOptions WithHold() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.max_batch_hold = std::chrono::milliseconds(3);
    options.max_payload_bytes = options.max_pending_bytes = options.max_sent_bytes = 1 << 20;
    options.priority_of = [](std::string_view command) {
      return command == "renew" ? Priority::kUrgent : Priority::kOrdinary;
    };
    return options;
  }

  void SetUp() override {
    node_.Lead();
    Propose("first");
    first_ = node_.last();
    Propose("second");
  }

  void Propose(std::string command) {
    node_.Propose(std::move(command));
    node_.Turn();
  }
  void Wait(std::uint64_t milliseconds) {
    node_.now = MonotonicTime{node_.now.value() + milliseconds};
    node_.Turn();
  }
  [[nodiscard]] std::uint64_t AppendedAfterFirst() const { return node_.last().value() - first_.value(); }

  OneReplica node_{WithHold()};
  Index first_;
};

TEST_F(ReplicaBatches, TheNextLeavesWithTheCommitOfTheLast) {
  Propose("third");
  node_.Persist();
  EXPECT_EQ(AppendedAfterFirst(), 0U);
  node_.AcknowledgeAll();
  EXPECT_EQ(AppendedAfterFirst(), 2U);
  EXPECT_EQ(node_.log.writes.back().entries.size(), 2U);
  EXPECT_FALSE(node_.replica.next_turn_at());
}

TEST_F(ReplicaBatches, TheNextLeavesAfterTheBoundAndAsksForThatTurn) {
  EXPECT_EQ(node_.replica.next_turn_at(), MonotonicTime{node_.now.value() + 3});
  Wait(2);
  EXPECT_EQ(AppendedAfterFirst(), 0U);
  Wait(1);
  EXPECT_EQ(AppendedAfterFirst(), 1U);
}

TEST_F(ReplicaBatches, NoneIsHeldOnASlowDisk) {
  node_.replica.SetLogIsSlow(true);
  Wait(0);
  EXPECT_EQ(AppendedAfterFirst(), 1U);
}

TEST_F(ReplicaBatches, AnUrgentProposalWaitsForNothing) {
  Propose("renew");
  EXPECT_EQ(AppendedAfterFirst(), 2U);
}

TEST_F(ReplicaBatches, ALargeBatchWaitsForNothing) {
  Propose(std::string(256 << 10, 'v'));
  EXPECT_EQ(AppendedAfterFirst(), 2U);
}

TEST_F(ReplicaBatches, SeveralAreInFlightWhileCommitsAreSlow) {
  Wait(3);
  Wait(60);
  node_.Persist();
  node_.AcknowledgeAll();
  Propose("third");
  Propose("fourth");
  EXPECT_EQ(AppendedAfterFirst(), 3U);
}

TEST_F(ReplicaBatches, AFormerLeaderAsksForNoTurn) {
  node_.Follow(Next(node_.term()));
  EXPECT_FALSE(node_.replica.next_turn_at());
}

}  // namespace
}  // namespace cairn::raft
