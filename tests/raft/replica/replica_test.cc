#include "raft/replica/replica.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

// ---- Batches at every hand-over ----

TEST(Replica, ProposalsOfOneTurnAreOneWriteOneAppendAndOneApply) {
  OneReplica node;
  node.Lead();
  node.log.writes.clear();
  node.peers.sent.clear();
  node.apply.batches.clear();
  node.applied_batches = 0;
  const int flushes = node.peers.flushes;

  std::vector<std::shared_ptr<Outcome>> outcomes;
  for (int i = 0; i < 100; ++i) outcomes.push_back(node.Propose("put"));
  node.Turn();

  ASSERT_THAT(node.log.writes, SizeIs(1));
  EXPECT_THAT(node.log.writes[0].entries, SizeIs(100));
  ASSERT_THAT(node.Sent<AppendRequest>(kPeer), SizeIs(1));
  EXPECT_THAT(node.Sent<AppendRequest>(kPeer)[0].entries, SizeIs(100));
  EXPECT_EQ(node.peers.flushes, flushes + 1);

  node.AcknowledgeAll();
  node.Persist();
  ASSERT_THAT(node.apply.batches, SizeIs(1));
  EXPECT_THAT(node.apply.batches[0], SizeIs(100));
  node.Apply();
  for (const auto& outcome : outcomes) {
    EXPECT_EQ(outcome->calls, 1);
    EXPECT_TRUE(outcome->status.ok()) << outcome->status;
  }
}

TEST(Replica, TheLeaderSendsInParallelWithItsDiskWrite) {
  OneReplica node;
  node.Lead();
  node.peers.sent.clear();

  const auto outcome = node.Propose("put");
  node.Turn();

  EXPECT_THAT(node.Sent<AppendRequest>(kPeer), SizeIs(1));  // The write has not completed.
  EXPECT_THAT(node.apply.batches.back(), SizeIs(1));        // Only the entry that opened the term.
  // Both others have it: committed without our own disk (thesis 10.2.1).
  node.AcknowledgeAll(kPeer);
  node.AcknowledgeAll(kOther);
  node.Apply();
  EXPECT_TRUE(outcome->status.ok()) << outcome->status;
}

TEST(Replica, AFollowersAcknowledgementWaitsForItsDisk) {
  OneReplica node;
  node.Follow(Term{1});
  node.peers.sent.clear();

  node.DeliverInTerm(
      kPeer, Term{1},
      AppendRequest{.previous = {}, .entries = {CommandEntry(Term{1}, Index{1})}, .commit = {}});
  EXPECT_THAT(node.Sent<AppendReply>(kPeer), IsEmpty());

  node.Persist();
  ASSERT_THAT(node.Sent<AppendReply>(kPeer), SizeIs(1));
  EXPECT_EQ(node.Sent<AppendReply>(kPeer)[0].match, Index{1});
}

TEST(Replica, ReadsOfOneTurnShareOneRound) {
  OneReplica node;
  node.Lead();
  node.peers.sent.clear();

  std::vector<std::shared_ptr<Outcome>> reads;
  for (int i = 0; i < 50; ++i) reads.push_back(node.Read());
  node.Turn();

  ASSERT_THAT(node.Sent<HeartbeatRequest>(kPeer), SizeIs(1));
  EXPECT_EQ(node.metrics.read_indexes, 1U);
  const ReadRound round = node.Sent<HeartbeatRequest>(kPeer)[0].round;
  node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{.round = round});
  for (const auto& read : reads) {
    EXPECT_EQ(read->calls, 1);
    EXPECT_TRUE(read->status.ok()) << read->status;
  }
}

// ---- Exactly once ----

// R106: a timeout says that the proposal may still take effect; and then it does.
TEST(Replica, ALateResultDoesNotCompleteARequestTwice) {
  OneReplica node;
  node.Lead();
  const auto outcome = node.Propose("a");
  node.Turn();
  for (int i = 0; i < 130; ++i) {  // Heartbeats are acknowledged, the entry is not.
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
    node.Tick();
  }
  EXPECT_EQ(outcome->calls, 1);
  EXPECT_EQ(outcome->error(), RaftError::kTimeout);

  node.AcknowledgeAll();
  node.Settle();
  EXPECT_EQ(outcome->calls, 1);
}

TEST(Replica, ACallbackMayAskAgain) {
  OneReplica node;
  node.Follow(Term{1});
  auto second = std::make_shared<Outcome>();
  node.replica.Propose(Payload::FromString(std::string(9 << 20, 'x')), [&](const auto&) {
    node.replica.Propose(Payload::FromString("small"), [second](const auto& result) {
      ++second->calls;
      second->status = result.status();
    });
  });
  node.Turn();
  node.Turn();
  EXPECT_THAT(node.Sent<ForwardedProposals>(kPeer), SizeIs(1));
}

// ---- What others see ----

// It said that it was on its disk.
TEST(Replica, TheLeaderReportsFollowersThatLostAcknowledgedEntries) {
  OneReplica node;
  node.Lead();
  node.AcknowledgeAll(kPeer);
  node.AcknowledgeAll(kOther);
  EXPECT_THAT(node.replica.Describe().lost_acknowledged, IsEmpty());

  node.replica.OnPeerUnreachable(kPeer);
  node.DeliverInTerm(kPeer, node.term(), AppendReply{.rejected = node.last()});
  EXPECT_THAT(node.replica.Describe().lost_acknowledged, testing::ElementsAre(kPeer));

  // As far as the other as far as anybody knows, but it would not win.
  node.replica.TransferLeadership(std::nullopt, [](const absl::Status&) {});
  node.Turn();
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), IsEmpty());
  EXPECT_THAT(node.Sent<TimeoutNow>(kOther), SizeIs(1));
}

// ---- Failure and stopping ----

TEST(Replica, AfterALogErrorNothingIsSentAndAllRequestsFail) {
  OneReplica node;
  node.Lead();
  const auto put = node.Propose("a");
  node.Turn();
  const auto read = node.Read();
  node.replica.OnFatal(absl::DataLossError("fdatasync: input/output error"));
  node.peers.sent.clear();
  node.log.writes.clear();
  node.Turn();

  EXPECT_EQ(put->error(), RaftError::kStopped);
  EXPECT_EQ(read->error(), RaftError::kStopped);
  const auto late = node.Propose("b");
  node.Tick(50);
  node.Persist();
  node.AcknowledgeAll();
  EXPECT_EQ(late->error(), RaftError::kStopped);
  EXPECT_EQ(put->calls + read->calls + late->calls, 3);
  EXPECT_THAT(node.peers.sent, IsEmpty());
  EXPECT_THAT(node.log.writes, IsEmpty());
  EXPECT_FALSE(node.replica.failure().ok());
}

TEST(Replica, AStoppingLeaderTransfersToTheBestFollowerAndDrains) {
  OneReplica node;
  node.Lead();
  const auto outcome = node.Propose("a");
  node.Turn();
  node.AcknowledgeAll(kOther);  // kPeer misses this one.
  node.peers.sent.clear();

  node.replica.BeginStop();
  const auto rejected = node.Propose("b");
  node.Turn();
  EXPECT_EQ(rejected->error(), RaftError::kStopped);
  EXPECT_THAT(node.Sent<TimeoutNow>(kOther), SizeIs(1));
  EXPECT_FALSE(node.replica.drained());

  node.Settle();
  EXPECT_TRUE(outcome->status.ok()) << outcome->status;
  EXPECT_FALSE(node.replica.drained());
  node.Follow(Term{2}, {}, {}, kOther);
  EXPECT_TRUE(node.replica.drained());
}

TEST(Replica, AnInactiveFollowerIsNoTransferTarget) {
  OneReplica node;
  node.Lead();
  node.Propose("a");
  node.Turn();
  node.AcknowledgeAll(kOther);  // The most up to date,
  for (int i = 0; i < 25; ++i) {
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});  // and silent from now on.
    node.Tick();
  }
  node.replica.BeginStop();
  EXPECT_EQ(node.replica.core().status().transferring_to, kPeer);
}

TEST(Replica, ASingleNodeStopsWithoutASuccessor) {
  OneReplica node(OneReplica::SmallOptions(), OneReplica::Fresh({kSelf}));
  node.Tick(20);
  node.Settle();
  ASSERT_TRUE(node.replica.core().is_leader());
  const auto outcome = node.Propose("a");
  node.Turn();
  node.replica.BeginStop();
  EXPECT_FALSE(node.replica.drained());
  node.Settle();
  EXPECT_TRUE(outcome->status.ok());
  EXPECT_TRUE(node.replica.drained());
}

TEST(Replica, ProposalsWaitDuringALeadershipTransfer) {
  OneReplica node;
  node.Lead();
  node.AcknowledgeAll(kOther);
  const auto moved = node.Transfer(kOther);
  const auto put = node.Propose("a");
  node.Turn();
  EXPECT_EQ(put->calls, 0);

  node.Follow(Term{2}, {}, {}, kOther);
  EXPECT_TRUE(moved->status.ok()) << moved->status;
  ASSERT_THAT(node.Sent<ForwardedProposals>(kOther), SizeIs(1));
  EXPECT_EQ(put->calls, 0);
}

TEST(Replica, ATransferWaitsForDisksThatAreAsSlowAsTheLastCommit) {
  OneReplica node;
  node.Lead();
  const auto wait_for_disks = [&node] {
    for (int i = 0; i < 35; ++i) {
      node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
      node.Tick();
    }
    node.Persist();
    node.AcknowledgeAll();
  };
  node.Propose("a");
  wait_for_disks();
  node.Tick();
  node.Propose("b");
  node.Turn();
  const auto moved = node.Transfer(kPeer);
  wait_for_disks();
  EXPECT_THAT(node.Sent<TimeoutNow>(kPeer), SizeIs(1));
  EXPECT_EQ(moved->calls, 0);
}

TEST(Replica, ATransferThatFailsIsReportedAndTheQueueGoesOn) {
  OneReplica node;
  node.Lead();
  const auto moved = node.Transfer(kOther);
  const auto put = node.Propose("a");
  for (int i = 0; i < 21; ++i) {
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
    node.Tick();
  }
  EXPECT_EQ(moved->error(), RaftError::kTimeout);
  node.AcknowledgeAll();
  node.Settle();
  EXPECT_TRUE(put->status.ok()) << put->status;
}

// The quorum check resets its count; a peer that responded just before still counts as active.
TEST(Replica, ASuccessorIsFoundAtAnyMoment) {
  OneReplica node;
  node.Lead();
  for (int i = 0; i < 25; ++i) {
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
    node.Tick();
    const auto peers = node.replica.core().status().peers;
    EXPECT_TRUE(peers.at(0).recently_active) << "tick " << i;
    if (i >= 20) {
      EXPECT_FALSE(peers.at(1).recently_active) << "tick " << i;
    }
  }
}

// A follower does not forward the request; it directs the caller to the leader, as etcd does.
TEST(Replica, InvalidTransfersAreRejected) {
  OneReplica node;
  node.Follow(Term{1});
  const auto from_follower = node.Transfer(kPeer);
  node.Turn();
  EXPECT_TRUE(absl::IsFailedPrecondition(from_follower->status));

  OneReplica leader;
  leader.Lead();
  const auto to_itself = leader.Transfer(kSelf);
  const auto to_nobody = leader.Transfer(NodeId{99});
  leader.Turn();
  EXPECT_TRUE(to_itself->status.ok());
  EXPECT_TRUE(absl::IsInvalidArgument(to_nobody->status));
}

// ---- Cluster time ----

TEST(Replica, EntriesCarryTimeThatNeverFallsAndNeverRunsAheadOfWhatIsApplied) {
  OneReplica node;
  node.Lead();
  node.now = MonotonicTime{node.now.value() + 40};
  node.Propose("a");
  node.Turn();
  const ClusterTime first = node.log.writes.back().entries.back().time;
  // The process was paused for a minute; no lease could be renewed.
  node.now = MonotonicTime{node.now.value() + 60'000};
  node.Propose("b");
  node.Turn();
  const ClusterTime second = node.log.writes.back().entries.back().time;
  EXPECT_GE(second, first);
  EXPECT_LE(second.value(), 100U);  // One election timeout above the applied time, 0.
}

// Behind a request that is applied for a minute wait all others, and renewals with them.
TEST(Replica, TimeWaitsForTheApplierOfTheLeader) {
  OneReplica node;
  node.Lead();
  const auto commit_for_a_second = [&node] {
    for (int i = 0; i < 20; ++i) {
      node.Propose("a");
      node.Tick(5);
      node.Persist();
      node.AcknowledgeAll();
    }
    return node.apply.batches.back().back().entry;
  };
  const Entry last = commit_for_a_second();
  EXPECT_GT(last.id.index, Index{15});
  EXPECT_LE(last.time.value(), 200U);  // One election timeout above the applied time, which is 100 at most.
  node.Apply();
  EXPECT_GT(commit_for_a_second().time, last.time);
}

// A thousand clients that are never idle, and an applier that does five hundred requests a second: each waits
// for two seconds, and renews its lease all the same.
TEST(Replica, TimeKeepsItsPaceBehindASteadyOverload) {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.request_timeout = std::chrono::minutes(1);
  OneReplica node(options);
  node.Lead();
  std::function<void()> ask = [&] {
    node.replica.Propose(Payload::FromString("a"), [&ask](const auto& /*result*/) { ask(); });
  };
  for (int i = 0; i < 1000; ++i) ask();

  std::deque<ApplyItem> waiting;
  Entry last;
  const auto run_for_seconds = [&](int seconds) {
    for (int tick = 0; tick < 100 * seconds; ++tick) {
      node.Tick();
      node.Persist();
      node.AcknowledgeAll();
      for (; node.applied_batches < node.apply.batches.size(); ++node.applied_batches) {
        std::ranges::move(node.apply.batches[node.applied_batches], std::back_inserter(waiting));
      }
      for (int i = 0; i < 5 && !waiting.empty(); ++i) {
        last = waiting.front().entry;
        if (waiting.front().done) waiting.front().Respond(std::make_unique<TestResult>(last.id.index));
        waiting.pop_front();
      }
      node.replica.OnApplied(last.id.index);
    }
    return last;
  };
  const Entry begin = run_for_seconds(10);
  const Entry end = run_for_seconds(20);
  EXPECT_EQ(end.id.index.value() - begin.id.index.value(), 10'000U) << "the applier was never idle";
  EXPECT_GE(end.time.value() - begin.time.value(), 19'000U);
}

}  // namespace
}  // namespace cairn::raft
