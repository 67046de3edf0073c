#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/replica/replica.h"
#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

using testing::ElementsAre;
using testing::SizeIs;

void ConfirmHeartbeat(OneReplica& node, NodeId peer) {
  node.DeliverInTerm(peer, node.term(),
                     HeartbeatReply{.round = node.Sent<HeartbeatRequest>(peer).back().round});
}

MembershipChange RemovalOf(NodeId id) {
  return {.steps = {{.kind = MembershipStep::Kind::kRemove, .id = id}}, .context = "c"};
}

// A new leader takes kOther for active, although it has never responded.
TEST(Replica, AChangeOfTheVotersIsRejectedUnlessTheirQuorumRespondsAfterIt) {
  OneReplica node;
  node.Lead();
  node.Read();
  node.Turn();
  ConfirmHeartbeat(node, kOther);
  const ReadRound before = node.Sent<HeartbeatRequest>(kOther).back().round;
  const Index last = node.last();
  const auto removal = node.Change(RemovalOf(kPeer));
  node.Turn();
  node.DeliverInTerm(kOther, node.term(), HeartbeatReply{.round = before});  // Sent before it died.
  const auto second = node.Change(RemovalOf(kOther));
  for (int tick = 0; tick < 25; ++tick) {
    ConfirmHeartbeat(node, kPeer);
    node.Tick();
  }
  EXPECT_TRUE(absl::IsAborted(removal->status)) << removal->status;
  EXPECT_TRUE(absl::IsFailedPrecondition(second->status)) << second->status;
  EXPECT_EQ(node.last(), last);
}

TEST(Replica, AChangeThatWaitsForItsQuorumEndsWithTheLeadership) {
  OneReplica node;
  node.Lead();
  const auto removal = node.Change(RemovalOf(kOther));
  node.Turn();
  node.Follow(Next(node.term()));
  EXPECT_TRUE(absl::IsFailedPrecondition(removal->status)) << removal->status;
}

TEST(Replica, AReadInFlightIsConfirmedByTheRoundOfAChange) {
  OneReplica node;
  node.Lead();
  const auto read = node.Read();
  node.Turn();
  node.Change(RemovalOf(kOther));
  node.Turn();
  ConfirmHeartbeat(node, kPeer);
  EXPECT_TRUE(read->status.ok()) << read->status;
}

TEST(Replica, ANewMemberIsConnectedWhenItsEntryIsInTheLogAndARemovedOneDroppedWhenThatIsCommitted) {
  OneReplica node;
  const auto ids = [&] {
    std::vector<std::uint64_t> found;
    for (const PeerPort::Peer& peer : node.peers.peers) found.push_back(peer.id.value());
    return found;
  };
  node.Lead();
  EXPECT_THAT(ids(), ElementsAre(2, 3));

  const auto added =
      node.Change({.steps = {{.kind = MembershipStep::Kind::kAddLearner, .id = NodeId{4}}}, .context = "c"});
  node.Turn();
  EXPECT_THAT(ids(), ElementsAre(2, 3, 4));
  node.AcknowledgeAll();
  node.Settle();
  EXPECT_TRUE(added->status.ok()) << added->status;

  const auto removed = node.Change(RemovalOf(kOther));
  node.Turn();
  ConfirmHeartbeat(node, kPeer);
  EXPECT_THAT(ids(), ElementsAre(2, 3, 4));
  node.AcknowledgeAll();
  node.Settle();
  EXPECT_TRUE(removed->status.ok()) << removed->status;
  EXPECT_THAT(ids(), ElementsAre(2, 4));
}

// The second change is asked for in the turn that sees the first one committed: its entry is in the log
// before the first one's is handed to the applier.
TEST(Replica, ACommittedChangeKeepsThePeersOfTheNext) {
  OneReplica node;
  node.Lead();
  node.Change({.steps = {{.kind = MembershipStep::Kind::kAddLearner, .id = NodeId{4}}}, .context = "c"});
  node.Turn();
  node.replica.OnPeerMessages(
      kPeer, {RaftMessage{.term = node.term(), .body = AppendReply{.accepted = true, .match = node.last()}}});
  node.replica.OnPeerMessages(
      kOther,
      {RaftMessage{.term = node.term(), .body = AppendReply{.accepted = true, .match = node.last()}}});
  node.Change({.steps = {{.kind = MembershipStep::Kind::kAddLearner, .id = NodeId{5}}}, .context = "c"});
  node.Turn();
  ASSERT_EQ(node.replica.core().status().config.learners.size(), 2U);
  std::vector<std::uint64_t> ids;
  for (const PeerPort::Peer& peer : node.peers.peers) ids.push_back(peer.id.value());
  EXPECT_THAT(ids, ElementsAre(2, 3, 4, 5));
}

// A membership entry that another leader truncated no longer keeps a peer connected.
TEST(Replica, AMemberOfAnOverwrittenChangeIsDropped) {
  OneReplica node;
  const auto change = [](Term term, Index index, NodeId learner) {
    const MemberConfig config{
        .voters = {NodeId{1}, kPeer, kOther}, .outgoing = {}, .learners = {learner}, .learners_next = {}};
    Entry entry = CommandEntry(term, index, {}, EncodeMembership({.config = config, .context = {}}));
    entry.kind = EntryKind::kMembership;
    return entry;
  };
  const Entry first = CommandEntry(Term{1}, Index{1});
  node.Follow(Term{1}, {first, CommandEntry(Term{1}, Index{2}), change(Term{1}, Index{3}, NodeId{4})});
  node.DeliverInTerm(
      kOther, Term{2},
      AppendRequest{
          .previous = first.id, .entries = {change(Term{2}, Index{2}, NodeId{5})}, .commit = Index{2}});
  node.Settle();
  std::vector<std::uint64_t> ids;
  for (const PeerPort::Peer& peer : node.peers.peers) ids.push_back(peer.id.value());
  EXPECT_THAT(ids, ElementsAre(2, 3, 5));
}

// An incarnation is announced by a command, not by a change of membership. Until the transport hears of it,
// it would take anybody in that member's place who came first after a restart of this node.
TEST(Replica, AnIncarnationThatBecameKnownReachesTheTransportWithoutAChangeOfMembership) {
  OneReplica node;
  node.Follow(Term{1});
  node.incarnations[kPeer] = Incarnation{7};
  EXPECT_THAT(node.peers.peers.front().incarnation, std::nullopt);
  node.replica.PeersChanged();
  ASSERT_THAT(node.peers.peers, SizeIs(2));
  EXPECT_THAT(node.peers.peers[0].incarnation, Incarnation{7});
  EXPECT_THAT(node.peers.peers[1].incarnation, std::nullopt);
}

TEST(Replica, AMembershipChangeIsRejectedByAFollower) {
  OneReplica node;
  node.Follow(Term{1});
  const auto rejected =
      node.Change({.steps = {{.kind = MembershipStep::Kind::kRemove, .id = kOther}}, .context = ""});
  node.Turn();
  EXPECT_TRUE(absl::IsFailedPrecondition(rejected->status)) << rejected->status;
  EXPECT_EQ(rejected->calls, 1);
}

}  // namespace
}  // namespace cairn::raft
