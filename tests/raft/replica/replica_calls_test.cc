// Group::CallLeader() on a follower and on the leader, and the cluster time that depends on it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

// Responds at once with the request and a mark, and appends each request. Time passes with a quorum.
class EchoService final : public LeaderService {
 public:
  Outcome Serve(Turn turn) override {
    for (Call& call : turn.calls) {
      static_cast<void>(turn.append(Payload::FromString(call.body), nullptr));
      call.body += call.arrived ? " late" : "!";
    }
    return {.responses = std::move(turn.calls), .time_passes = turn.heard_quorum};
  }
  [[nodiscard]] bool idle() const override { return true; }
  void Reset() override {}
};

class ReplicaCalls : public testing::Test {
 protected:
  ReplicaOptions OptionsWithService() {
    ReplicaOptions options = OneReplica::SmallOptions();
    options.service = &service_;
    return options;
  }
  void Call() {
    node_.replica.CallLeader("a",
                             [this](absl::StatusOr<std::string> result) { result_ = std::move(result); });
    node_.Turn();
  }
  void ConfirmLeader() {
    node_.DeliverInTerm(kPeer, node_.term(),
                        HeartbeatReply{.round = node_.Sent<HeartbeatRequest>(kPeer).back().round});
  }
  void Hear(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      node_.DeliverInTerm(kPeer, node_.term(), HeartbeatReply{});
      node_.Tick();
    }
  }
  // Leads, with an entry that does not commit.
  void LeadWithSlowLog() {
    node_.Lead();
    began_ = TimeOfNewEntry();
  }
  std::uint64_t TimeOfNewEntry() {
    node_.Propose("x");
    node_.Turn();
    return node_.replica.core().status().time.value();
  }

  EchoService service_;
  OneReplica node_{OptionsWithService()};
  std::optional<absl::StatusOr<std::string>> result_;
  std::uint64_t began_ = 0;
};

TEST_F(ReplicaCalls, TheLeaderRespondsOnceAQuorumHasConfirmedItAndWithoutItsDisk) {
  node_.Lead();
  Call();
  node_.DeliverInTerm(kPeer, node_.term(), HeartbeatReply{});  // To an earlier heartbeat.
  EXPECT_FALSE(result_);
  ConfirmLeader();
  EXPECT_EQ(result_, absl::StatusOr<std::string>("a!"));
  EXPECT_EQ(node_.last(), Index{2});
}

TEST_F(ReplicaCalls, ADeposedLeaderDoesNotRespond) {
  node_.Lead();
  node_.Deliver(kOther, LeaderCalls{.are_responses = false, .calls = {{.token = 7, .body = "a"}}});
  node_.DeliverInTerm(kPeer, Next(node_.term()), HeartbeatRequest{});
  node_.Tick(5);
  EXPECT_THAT(node_.Sent<LeaderCalls>(kOther), IsEmpty());
}

TEST_F(ReplicaCalls, AFollowerSendsACallAgainUntilItHasAResponse) {
  node_.peers.links[kPeer].connected = true;
  node_.Follow(Term{1});
  Call();
  for (int i = 0; i < 100; ++i) {
    node_.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
    node_.Tick();
  }
  const std::vector<LeaderCalls> sent = node_.Sent<LeaderCalls>(kPeer);
  ASSERT_THAT(sent, SizeIs(2));
  const std::uint64_t token = sent[0].calls.at(0).token;
  EXPECT_EQ(sent[1].calls.at(0).token, token);
  node_.Deliver(kPeer, LeaderCalls{.are_responses = true, .calls = {{.token = token + 1, .body = "other"}}});
  EXPECT_FALSE(result_);
  node_.Deliver(kPeer, LeaderCalls{.are_responses = true, .calls = {{.token = token, .body = "b"}}});
  EXPECT_EQ(result_, absl::StatusOr<std::string>("b"));
}

TEST_F(ReplicaCalls, ACallWaitsForAStreamToTheLeader) {
  node_.Follow(Term{1});
  Call();
  EXPECT_THAT(node_.Sent<LeaderCalls>(kPeer), IsEmpty());
  node_.peers.links[kPeer].connected = true;
  node_.Tick();
  EXPECT_THAT(node_.Sent<LeaderCalls>(kPeer), SizeIs(1));
}

TEST_F(ReplicaCalls, ANewLeaderEndsThem) {
  node_.peers.links[kPeer].connected = true;
  node_.Follow(Term{1});
  Call();
  node_.DeliverInTerm(kOther, Term{2}, HeartbeatRequest{});
  EXPECT_EQ(RaftErrorOf(result_.value().status()), RaftError::kLost);
}

TEST_F(ReplicaCalls, ARequestOfTheLeadersTermNeedsNoFurtherConfirmationAmongThree) {
  node_.Lead();
  node_.Deliver(kOther, LeaderCalls{.calls = {{.token = 7, .body = "a"}}, .term = Term{}});
  EXPECT_THAT(node_.Sent<LeaderCalls>(kOther), IsEmpty());
  node_.Deliver(kPeer, LeaderCalls{.calls = {{.token = 8, .body = "b"}}, .term = node_.term()});
  EXPECT_THAT(node_.Sent<LeaderCalls>(kPeer), SizeIs(1));
  EXPECT_THAT(node_.Sent<LeaderCalls>(kOther), IsEmpty());
}

TEST_F(ReplicaCalls, ClusterTimeRunsWhileTheServiceSaysSo) {
  LeadWithSlowLog();
  Hear(300);
  EXPECT_EQ(TimeOfNewEntry() - began_, 3000U);
}

TEST_F(ReplicaCalls, ClusterTimeStopsWithoutAQuorum) {
  LeadWithSlowLog();
  Hear(1);
  node_.Tick(17);
  ASSERT_TRUE(node_.replica.core().is_leader());
  EXPECT_EQ(TimeOfNewEntry() - began_, 110U);
}

TEST_F(ReplicaCalls, APauseCountsLittleWhateverTheElectionTimeout) {
  ReplicaOptions options = OptionsWithService();
  options.core.election_ticks = 500;
  OneReplica node(options);
  node.Lead();
  node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
  node.Tick();
  node.now = MonotonicTime{node.now.value() + 60'000};
  node.Propose("x");
  node.Turn();
  EXPECT_EQ(node.replica.core().status().time, ClusterTime{310});
}

}  // namespace
}  // namespace cairn::raft
