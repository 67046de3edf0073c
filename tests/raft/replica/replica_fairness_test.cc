#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

// A command is one letter. A capital one touches so many keys that 8 fill a new window.
class ReplicaFairness : public testing::Test {
 protected:
  static constexpr Flow kFlood{.user = 1, .connection = 1};
  static constexpr Flow kQuiet{.user = 1, .connection = 2};

  static ReplicaOptions Options() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.keys_of = [](std::string_view command) -> std::size_t {
      return command.front() <= 'Z' ? DelayWindow::kInitialSize / 8 / CostOf(0, 1) : 1;
    };
    options.max_pending_proposals = 20;
    options.max_unapplied_entries = 7;
    return options;
  }

  // Returns the outcome of the last.
  std::shared_ptr<Outcome> Propose(std::string_view letters, Flow flow) {
    std::shared_ptr<Outcome> outcome;
    for (const char letter : letters) outcome = node_.Propose(std::string(1, letter), flow);
    return outcome;
  }

  void Forward(std::string_view letters, std::optional<Flow> flow, NodeId from = kOther) {
    ForwardedProposals batch{.term = node_.term(), .proposals = {}};
    for (const char letter : letters) {
      batch.proposals.emplace_back(ProposalId{.origin = 9, .sequence = ++forwarded_},
                                   Payload::FromString(std::string(1, letter)));
      if (flow) batch.flows.push_back(*flow);
    }
    node_.replica.OnPeerMessages(from, {std::move(batch)});
  }

  std::string LogAfterTurn() {
    node_.Turn();
    std::string letters;
    for (const LogWrite& write : node_.log.writes) {
      for (const Entry& entry : write.entries) letters += entry.payload.bytes();
    }
    return letters;
  }

  OneReplica node_{Options()};
  std::uint64_t forwarded_ = 0;
};

TEST_F(ReplicaFairness, QuietFlowsPassAFloodOfAnyMember) {
  node_.Lead();
  Propose("ABCDEFGHIJ", kFlood);
  Forward("QRSTUVWXYZ", Flow{.user = 1, .connection = 3});
  EXPECT_EQ(LogAfterTurn(), "QARBSCTD");
  Propose("o", kQuiet);
  Forward("f", Flow{.user = 1, .connection = 4});
  EXPECT_EQ(LogAfterTurn(), "QARBSCTDfo");
}

TEST_F(ReplicaFairness, AUserHasOneShareOnAllMembersTogether) {
  node_.Lead();
  Forward("AAAAAAAA", kFlood, kPeer);
  Forward("BBBBBBBB", Flow{.user = 1, .connection = 3}, kOther);
  Propose("XXXXXXXX", {.user = 2, .connection = 4});
  EXPECT_EQ(LogAfterTurn(), "AXBXAXBX");
}

TEST_F(ReplicaFairness, EachOlderMemberIsOneFlow) {
  node_.Lead();
  Forward("ABCDEFGH", std::nullopt, kPeer);
  Forward("STUVWXYZ", std::nullopt, kOther);
  EXPECT_EQ(LogAfterTurn(), "ASBTCUDV");
}

TEST_F(ReplicaFairness, AFollowerForwardsAQuietFlowPastItsBacklog) {
  node_.Follow(Term{1});
  Propose("ABCDEFGHIJ", kFlood);
  node_.Turn();
  Propose("q", kQuiet);
  node_.Turn();
  const auto sent = node_.Sent<ForwardedProposals>(kPeer);
  ASSERT_EQ(sent.size(), 2U);
  EXPECT_EQ(sent[0].flows, std::vector(8, kFlood));
  EXPECT_EQ(sent[1].flows, std::vector{kQuiet});
}

TEST_F(ReplicaFairness, AFullMemberRejectsTheNewestOfTheHeaviestFlow) {
  node_.Lead();
  const auto earlier = Propose(std::string(19, 'A'), kFlood);
  const auto newest = Propose("B", kFlood);
  Propose("q", kQuiet);
  const auto more = Propose("C", kFlood);
  EXPECT_THAT(LogAfterTurn(), testing::StartsWith("Aq"));
  EXPECT_EQ(earlier->calls, 0);
  EXPECT_EQ(newest->error(), RaftError::kOverloaded);
  EXPECT_EQ(more->error(), RaftError::kOverloaded);
}

TEST_F(ReplicaFairness, ALaggingLeaderRejectsTheFloodAndKeepsAQuietFlow) {
  node_.Lead();
  const auto flood = Propose("ABCDEFGHI", kFlood);
  node_.Turn();
  node_.AcknowledgeAll();
  node_.Persist();
  Propose("q", kQuiet);
  EXPECT_EQ(LogAfterTurn(), "ABCDEFGH");
  EXPECT_EQ(flood->error(), RaftError::kOverloaded);
  node_.Apply();
  EXPECT_EQ(LogAfterTurn(), "ABCDEFGHq");
}

TEST_F(ReplicaFairness, ADeposedLeaderForwardsWhatWaitedForItsLogInOrder) {
  node_.Lead();
  Forward("AAAAAAAAA", Flow{.user = 1, .connection = 3});
  node_.Turn();
  Propose("XYZ", kFlood);
  EXPECT_EQ(LogAfterTurn(), "AAAAAAAA");
  node_.Follow(Next(node_.term()));
  node_.Tick();
  EXPECT_EQ(node_.Sent<ForwardRejected>(kOther).at(0).proposals.size(), 1U);
  std::string forwarded;
  for (const ForwardedProposals& batch : node_.Sent<ForwardedProposals>(kPeer)) {
    for (const auto& [id, payload] : batch.proposals) forwarded += payload.bytes();
  }
  EXPECT_EQ(forwarded, "XYZ");
}

// A leader whose windows have adapted to a fast disk, with a busy and a quiet flow.
class ReplicaWindows : public testing::Test {
 protected:
  static ReplicaOptions Options() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.priority_of = [](std::string_view command) {
      return command == "urgent" ? Priority::kUrgent : Priority::kOrdinary;
    };
    return options;
  }

  ReplicaWindows() {
    node_.Lead();
    for (int i = 0; i < 300; ++i) Round(16, /*commit_ms=*/1, /*apply_ms=*/0);
  }

  // Returns the number of entries that the round completed.
  std::uint64_t Round(int writes, std::uint64_t commit_ms, std::uint64_t apply_ms) {
    const Index before = node_.replica.Describe().applied;
    node_.Propose("quiet", {.connection = 2});
    for (int i = 0; i < writes; ++i) node_.Propose("busy", {.connection = 1});
    node_.Turn();
    node_.Persist();
    node_.now = MonotonicTime{node_.now.value() + commit_ms};
    node_.AcknowledgeAll();
    node_.Turn();
    node_.now = MonotonicTime{node_.now.value() + apply_ms};
    node_.Apply();
    return node_.replica.Describe().applied.value() - before.value();
  }

  OneReplica node_{Options()};
};

TEST_F(ReplicaWindows, AModerateLoadKeepsItsRateWhenCommitsBecomeSlow) {
  for (int i = 0; i < 20; ++i) EXPECT_GE(Round(500, /*commit_ms=*/300, /*apply_ms=*/0), 500U) << i;
}

TEST_F(ReplicaWindows, ASlowApplierGetsAShortBacklog) {
  for (int i = 0; i < 11; ++i) Round(500, /*commit_ms=*/1, /*apply_ms=*/300);
  EXPECT_LT(Round(500, /*commit_ms=*/1, /*apply_ms=*/300), 100U);
}

TEST_F(ReplicaWindows, UrgentCommandsLeaveThemOpen) {
  for (std::size_t cost = 0; cost < DelayWindow::kInitialSize; cost += CostOf(0, 1)) node_.Propose("urgent");
  node_.Turn();
  const Index before = node_.last();
  node_.Propose("ordinary");
  node_.Turn();
  EXPECT_EQ(node_.last(), Next(before));
}

}  // namespace
}  // namespace cairn::raft
