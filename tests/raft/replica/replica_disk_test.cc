#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "raft/replica/replica.h"
#include "tests/raft/replica/one_replica.h"

// A replica whose own disk is slow or stalled.
namespace cairn::raft {
namespace {

using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

ReplicaOptions SmallBudget() {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.max_unpersisted_bytes = 200;
  return options;
}

// The followers keep a leader in office; its own disk says nothing.
void TickHearing(OneReplica& node, int count) {
  for (int i = 0; i < count; ++i) {
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
    node.Tick();
  }
}

// ---- What waits for the disk is bounded ----

TEST(Replica, ANewAcknowledgementLeavesAtOnceAndARepeatedOneWithTheNextFrame) {
  OneReplica node;
  node.Follow(Term{1});
  const auto append = [&](std::vector<Entry> entries, Index commit) {
    node.peers.flushes = 0;
    node.peers.sent.clear();
    node.DeliverInTerm(
        kPeer, Term{1},
        AppendRequest{
            .previous = node.replica.core().status().last, .entries = std::move(entries), .commit = commit});
    node.Settle();
    EXPECT_THAT(node.Sent<AppendReply>(kPeer), SizeIs(1));
  };
  append({CommandEntry(Term{1}, Index{1})}, Index{0});
  EXPECT_EQ(node.peers.flushes, 1);
  append({}, Index{1});
  EXPECT_EQ(node.peers.flushes, 0);
  node.Tick();
  EXPECT_EQ(node.peers.flushes, 0);
  node.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
  node.Settle();
  EXPECT_EQ(node.peers.flushes, 1);
  node.replica.OnPeerUnreachable(kPeer);
  append({}, Index{1});  // A probe.
  EXPECT_EQ(node.peers.flushes, 1);
  node.DeliverInTerm(
      kPeer, Term{1},
      AppendRequest{.previous = {}, .entries = {CommandEntry(Term{1}, Index{1})}, .commit = {}});
  node.Settle();
  EXPECT_EQ(node.peers.flushes, 2);
}

TEST(Replica, AFollowerWithALaggingDiskDropsEntriesButNotHeartbeats) {
  OneReplica node(SmallBudget());
  node.Follow(Term{1});
  const auto append = [&](std::uint64_t index) {
    node.DeliverInTerm(
        kPeer, Term{1},
        AppendRequest{.previous = node.replica.core().status().last,
                      .entries = {CommandEntry(Term{1}, Index{index}, {}, std::string(150, 'x'))},
                      .commit = {}});
  };
  append(1);
  node.peers.sent.clear();
  append(2);
  EXPECT_EQ(node.last(), Index{1});
  EXPECT_EQ(node.metrics.peer_messages_dropped, 1U);
  node.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
  EXPECT_THAT(node.Sent<HeartbeatReply>(kPeer), SizeIs(1));

  node.Persist();
  append(2);
  EXPECT_EQ(node.last(), Index{2});
}

// The others commit without its disk, so what the core has uncommitted says nothing.
TEST(Replica, ALeaderWhoseDiskIsFarBehindRejectsItsOwnAndForwardedProposals) {
  OneReplica node(SmallBudget());
  node.Lead();
  const auto first = node.Propose(std::string(150, 'x'));
  node.Turn();
  node.AcknowledgeAll(kPeer);
  node.AcknowledgeAll(kOther);
  node.Apply();
  ASSERT_TRUE(first->status.ok()) << first->status;

  const auto rejected = node.Propose("b");
  node.Deliver(kOther,
               ForwardedProposals{.term = node.term(),
                                  .proposals = {{{.origin = 9, .sequence = 1}, Payload::FromString("c")}}});
  EXPECT_EQ(rejected->error(), RaftError::kOverloaded);
  ASSERT_THAT(node.Sent<ForwardRejected>(kOther), SizeIs(1));
  EXPECT_TRUE(node.Sent<ForwardRejected>(kOther)[0].overloaded);

  node.Persist();
  const auto taken = node.Propose("d");
  node.Turn();
  EXPECT_EQ(taken->calls, 0);
  EXPECT_EQ(node.last(), Index{3});
}

// ---- A disk that hangs ----

TEST(Replica, ALeaderWithAStalledDiskTransfersLeadership) {
  OneReplica node;
  node.Lead();
  node.Propose("a");
  node.Turn();
  TickHearing(node, 79);
  node.AcknowledgeAll(kPeer);
  node.AcknowledgeAll(kOther);
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), IsEmpty());
  EXPECT_FALSE(node.replica.Describe().disk_stalled);
  TickHearing(node, 1);
  EXPECT_TRUE(node.replica.Describe().disk_stalled);
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), SizeIs(1));
  EXPECT_TRUE(node.replica.core().is_leader());
}

// The followers were quicker with the last write before the storage of all members hung.
TEST(Replica, AStalledLeaderStaysIfTheOthersAreStalledToo) {
  OneReplica node;
  node.Lead();
  node.Propose("a");
  node.Turn();
  node.AcknowledgeAll(kPeer);
  node.AcknowledgeAll(kOther);
  TickHearing(node, 300);
  EXPECT_TRUE(node.replica.Describe().disk_stalled);
  EXPECT_TRUE(node.replica.core().is_leader());
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), IsEmpty());
}

TEST(Replica, AStalledLeaderStaysIfOnlyAMinorityCanWrite) {
  OneReplica node;
  node.Lead();
  node.Propose("a");
  node.Turn();
  TickHearing(node, 30);
  node.AcknowledgeAll(kOther);
  TickHearing(node, 300);  // kPeer responds, but its disk is stalled too.
  EXPECT_TRUE(node.replica.core().is_leader());
}

TEST(Replica, AnIdleLeaderOnASlowDiskProbesOnlyOnce) {
  OneReplica node;
  node.Lead();
  node.Propose("a");
  node.Turn();
  for (int write = 0; write < 3; ++write) {
    const WriteNumber in_flight = node.log.last;
    TickHearing(node, 50);
    node.replica.OnLogPersisted(in_flight);
  }
  EXPECT_EQ(node.last(), Index{3});
}

TEST(Replica, AStalledLeaderStepsDownAfterAFailedTransferAndDoesNotCampaign) {
  OneReplica node;
  node.Lead();
  const auto put = node.Propose("a");
  node.Turn();
  TickHearing(node, 30);
  node.AcknowledgeAll(kPeer);  // kOther is silent, but kPeer may reach it.
  TickHearing(node, 69);
  EXPECT_TRUE(node.replica.core().is_leader());
  const Term term = node.term();
  TickHearing(node, 1);
  EXPECT_FALSE(node.replica.core().is_leader());
  node.peers.sent.clear();
  node.Tick(100);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), IsEmpty());
  EXPECT_EQ(node.term(), term);
  EXPECT_EQ(put->error(), RaftError::kTimeout);

  node.Persist();
  node.Tick(21);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), Not(IsEmpty()));
}

// Everything waits longer than a disk may be silent, and it is not silent.
TEST(Replica, ALeaderWithALongQueueThatMovesGoesOnLeading) {
  OneReplica node;
  node.Lead();
  node.log.writes.clear();
  for (int i = 0; i < 5; ++i) {
    node.Propose("a");
    node.Turn();
  }
  ASSERT_THAT(node.log.writes, SizeIs(5));
  for (int i = 0; i < 5; ++i) {
    TickHearing(node, 50);
    node.replica.OnLogPersisted(node.log.writes[static_cast<std::size_t>(i)].number);
    node.Turn();
  }
  EXPECT_TRUE(node.replica.core().is_leader());
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), IsEmpty());
  EXPECT_THAT(node.Sent<TimeoutNow>(kOther), IsEmpty());
}

TEST(Replica, AFollowerWhoseDiskHangsDoesNotCampaignAndItsResponsesDoNotPileUp) {
  OneReplica node;
  node.Follow(Term{1});
  node.DeliverInTerm(
      kPeer, Term{1},
      AppendRequest{.previous = {}, .entries = {CommandEntry(Term{1}, Index{1})}, .commit = {}});
  node.peers.sent.clear();
  for (int i = 0; i < 200; ++i) {
    node.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
    node.DeliverInTerm(
        kPeer, Term{1},
        AppendRequest{.previous = {.term = Term{1}, .index = Index{1}}, .entries = {}, .commit = {}});
    node.Tick();
  }
  node.Tick(60);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), IsEmpty());
  EXPECT_EQ(node.term(), Term{1});

  node.Persist();
  EXPECT_THAT(node.Sent<AppendReply>(kPeer), SizeIs(testing::Lt(90)));
}

TEST(Replica, AFollowerWhoseDiskHangsStillLearnsWhatTheOthersCommit) {
  OneReplica node;
  node.Follow(Term{1});
  const auto append = [&node](std::uint64_t previous, std::vector<Entry> entries, std::uint64_t commit) {
    node.DeliverInTerm(
        kPeer, Term{1},
        AppendRequest{.previous = {.term = Term{previous == 0 ? 0u : 1u}, .index = Index{previous}},
                      .entries = std::move(entries),
                      .commit = Index{commit}});
  };
  append(0, {CommandEntry(Term{1}, Index{1})}, 0);
  node.Tick(100);
  ASSERT_TRUE(node.replica.Describe().disk_stalled);
  append(1, {CommandEntry(Term{1}, Index{2})}, 1);
  append(2, {}, 2);
  EXPECT_EQ(node.replica.core().status().commit, Index{2});
}

// It could not store the vote that has to follow.
TEST(Replica, AFollowerWhoseDiskHangsGivesNoPreVote) {
  OneReplica node;
  node.Follow(Term{1});
  node.DeliverInTerm(
      kPeer, Term{1},
      AppendRequest{.previous = {}, .entries = {CommandEntry(Term{1}, Index{1})}, .commit = {}});
  node.Tick(100);
  const auto ask = [&node] {
    node.peers.sent.clear();
    node.DeliverInTerm(kOther, Term{2},
                       VoteRequest{.pre_vote = true, .last_log = node.replica.core().status().last});
    return node.Sent<VoteReply>(kOther).at(0).granted;
  };
  EXPECT_FALSE(ask());
  node.Persist();
  node.Tick();
  EXPECT_TRUE(ask());
}

}  // namespace
}  // namespace cairn::raft
