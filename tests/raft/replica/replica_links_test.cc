// What a replica does by the state of its links.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

ReplicaOptions WithUrgentRenewals() {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.priority_of = [](std::string_view command) {
    return command == "renew" ? Priority::kUrgent : Priority::kOrdinary;
  };
  return options;
}

std::size_t EntriesSentTo(const OneReplica& node, NodeId to) {
  std::size_t count = 0;
  for (const AppendRequest& append : node.Sent<AppendRequest>(to)) count += append.entries.size();
  return count;
}

void ExchangeHeartbeats(OneReplica& node) {
  for (int i = 0; i < 5; ++i) {
    node.Tick(node.options.core.heartbeat_ticks);
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
  }
}

TEST(ReplicaLinks, AFollowerKeepsALeaderWhoseDataArrives) {
  OneReplica node;
  node.Follow(Term{1});
  node.peers.links[kPeer].congested = true;
  for (int i = 0; i < 2; ++i) {
    node.Tick(190);
    EXPECT_EQ(node.replica.core().leader(), kPeer);
    node.Follow(Term{1});
  }
  node.peers.links = {{kOther, {.congested = true}}};
  node.Tick(20);
  EXPECT_EQ(node.replica.core().leader(), std::nullopt);
}

TEST(ReplicaLinks, UploadsDoNotKeepALeaderThatHasResigned) {
  OneReplica node;
  node.Follow(Term{1});
  node.peers.links[kPeer].congested = true;
  node.Tick(220);
  EXPECT_EQ(node.replica.core().leader(), std::nullopt);
}

TEST(ReplicaLinks, ALeaderStaysButConfirmsNothingAndItsRequestsTimeOutLater) {
  OneReplica node;
  node.Lead();
  node.peers.links[kPeer].congested = true;
  const auto write = node.Propose("put");
  const auto read = node.Read();
  node.Turn();
  node.Persist();
  node.Tick(400);
  EXPECT_EQ(write->calls + read->calls, 0);
  node.Tick(150);
  EXPECT_EQ(write->error(), RaftError::kTimeout);
  EXPECT_EQ(read->error(), RaftError::kTimeout);
  EXPECT_TRUE(node.replica.core().is_leader());
  node.peers.links.clear();
  node.Tick(20);
  EXPECT_FALSE(node.replica.core().is_leader());
}

TEST(ReplicaLinks, ALeaderAppendsAsFastAsItsFastestMajorityTakes) {
  OneReplica node(WithUrgentRenewals());
  node.Lead();
  const Index before = node.last();
  node.peers.links[kPeer].budget = 0;  // The third member is down.
  for (const char* command : {"put", "put", "renew"}) node.Propose(command);
  node.Turn();
  EXPECT_EQ(node.last(), Next(before));
  node.peers.links[kOther].budget = 1;
  node.Turn();
  EXPECT_EQ(node.last(), Next(Next(before)));
}

TEST(ReplicaLinks, AFollowerForwardsOnlyUrgentProposalsOverAFullLink) {
  OneReplica node(WithUrgentRenewals());
  node.Follow(Term{1});
  node.peers.links[kPeer].budget = 0;
  for (const char* command : {"put", "renew"}) node.Propose(command);
  node.Turn();
  ASSERT_THAT(node.Sent<ForwardedProposals>(kPeer), ::testing::SizeIs(1));
  EXPECT_TRUE(node.Sent<ForwardedProposals>(kPeer)[0].urgent);
  node.peers.links[kPeer].budget = 1;
  node.Turn();
  EXPECT_THAT(node.Sent<ForwardedProposals>(kPeer), ::testing::SizeIs(2));
}

TEST(ReplicaLinks, HeartbeatsThatOvertakeALargeProbeDoNotRepeatItsEntries) {
  OneReplica node;
  node.Lead();
  node.replica.OnPeerUnreachable(kPeer);
  node.peers.sent.clear();
  node.Propose(std::string(100'000, 'x'));
  node.Turn();
  ExchangeHeartbeats(node);
  EXPECT_GT(node.Sent<AppendRequest>(kPeer).size(), 1U);
  EXPECT_EQ(EntriesSentTo(node, kPeer), 1U);
  // If the first probe was lost, the entry follows once an empty one is accepted.
  node.DeliverInTerm(kPeer, node.term(), AppendReply{.accepted = true, .match = Previous(node.last())});
  EXPECT_EQ(EntriesSentTo(node, kPeer), 2U);
}

TEST(ReplicaLinks, HeartbeatsDoNotWidenAFullWindowOnACongestedLink) {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.core.max_inflight_appends = 1;
  options.core.max_append_entries = 1;
  OneReplica node(options);
  node.Lead();
  node.peers.links[kPeer].congested = true;
  node.peers.sent.clear();
  for (int i = 0; i < 3; ++i) node.Propose("put");
  node.Turn();
  node.Persist();
  ExchangeHeartbeats(node);
  EXPECT_EQ(EntriesSentTo(node, kPeer), 1U);
  node.peers.links.clear();
  ExchangeHeartbeats(node);
  EXPECT_EQ(EntriesSentTo(node, kPeer), 3U);
}

TEST(ReplicaLinks, TheFirstFounderCampaignsOnceAllAreConnected) {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.hastens_first_election = true;
  OneReplica node(options);
  node.peers.links[kPeer].connected = true;
  node.Tick(2);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), testing::IsEmpty());
  node.peers.links[kOther].connected = true;
  node.Tick(2);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), testing::Not(testing::IsEmpty()));
  EXPECT_EQ(node.term(), Term{}) << "it only asks for pre-votes";
}

TEST(ReplicaLinks, AMemberThatHasHadALeaderWaitsForItsTimeout) {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.hastens_first_election = true;
  OneReplica node(options);
  node.Follow(Term{1});
  for (const NodeId peer : {kPeer, kOther}) node.peers.links[peer].connected = true;
  node.Tick(options.core.election_ticks - 1);
  EXPECT_THAT(node.Sent<VoteRequest>(kPeer), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn::raft
