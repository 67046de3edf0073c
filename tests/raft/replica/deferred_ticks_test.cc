#include <gtest/gtest.h>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

class DeferredTicks : public ::testing::Test {
 protected:
  static ReplicaOptions SlowTimers() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.core.heartbeat_ticks = 8;
    options.core.election_ticks = 40;
    return options;
  }

  OneReplica node_{SlowTimers()};
};

TEST_F(DeferredTicks, AreFewerWhileARequestWaits) {
  node_.Follow(Term{1});
  node_.Tick(12);
  node_.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
  EXPECT_EQ(node_.replica.deferrable_ticks(), 15);
  node_.Propose("a");
  node_.Turn();
  EXPECT_EQ(node_.replica.deferrable_ticks(), 4);
}

TEST_F(DeferredTicks, DoNotDelayTheRetryOfAProposal) {
  node_.Follow(Term{1});
  node_.Propose("a");
  node_.Turn();
  const ProposalId id = node_.Sent<ForwardedProposals>(kPeer).at(0).proposals.at(0).first;
  node_.Deliver(kPeer, ForwardRejected{.term = Term{1}, .proposals = {id}, .overloaded = true});
  EXPECT_EQ(node_.replica.deferrable_ticks(), 0);
  node_.Tick(4);
  EXPECT_GT(node_.replica.deferrable_ticks(), 0);
}

TEST_F(DeferredTicks, DoNotDelayTheRetryOfARead) {
  node_.Follow(Term{1});
  node_.Read();
  node_.Turn();
  const ReadToken token = node_.Sent<ReadIndexRequest>(kPeer).at(0).token;
  node_.DeliverInTerm(kPeer, Term{1}, ReadIndexReply{.token = token, .confirmed = false, .index = {}});
  EXPECT_EQ(node_.replica.deferrable_ticks(), 0);
  node_.Tick();
  EXPECT_GT(node_.replica.deferrable_ticks(), 0);
}

TEST_F(DeferredTicks, DoNotDelayThrottledWrites) {
  node_.Lead();
  node_.machine.lags = true;
  node_.Tick();
  EXPECT_EQ(node_.replica.deferrable_ticks(), 0);
  node_.machine.lags = false;
  node_.Tick();
  EXPECT_GT(node_.replica.deferrable_ticks(), 0);
}

}  // namespace
}  // namespace cairn::raft
