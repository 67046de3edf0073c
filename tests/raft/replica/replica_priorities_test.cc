#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "raft/replica/replica.h"
#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using testing::UnorderedElementsAre;

// What begins with "!" is urgent.
ReplicaOptions WithPriorities() {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.priority_of = [](std::string_view command) {
    return command.starts_with('!') ? Priority::kUrgent : Priority::kOrdinary;
  };
  return options;
}

std::vector<std::string> Logged(const OneReplica& node) {
  std::vector<std::string> commands;
  for (const LogWrite& write : node.log.writes) {
    for (const Entry& entry : write.entries) {
      if (entry.kind == EntryKind::kCommand) commands.emplace_back(entry.payload.bytes());
    }
  }
  return commands;
}

// Of each message, its commands in a row.
std::vector<std::string> Forwarded(const OneReplica& node) {
  std::vector<std::string> messages;
  for (const ForwardedProposals& batch : node.Sent<ForwardedProposals>(kPeer)) {
    messages.emplace_back();
    for (const auto& [id, payload] : batch.proposals) messages.back() += payload.bytes();
  }
  return messages;
}

void ForwardTo(OneReplica& node, std::string command) {
  node.Deliver(kOther, ForwardedProposals{.term = node.term(),
                                          .proposals = {{{.origin = 9, .sequence = 1},
                                                         Payload::FromString(std::move(command))}}});
}

void CommitWithoutApplying(OneReplica& node, std::string command) {
  node.Propose(std::move(command));
  node.Turn();
  node.AcknowledgeAll();
  node.Persist();
}

// Leaves a leader whose applier is so slow that the log takes one entry at a time, and has one.
void SlowDown(OneReplica& node) {
  node.Lead();
  CommitWithoutApplying(node, "slow");
  for (int i = 0; i < node.options.core.election_ticks; ++i) {
    node.DeliverInTerm(kPeer, node.term(), HeartbeatReply{});
    node.Tick();
  }
  node.Apply();
  CommitWithoutApplying(node, "slow");
  node.log.writes.clear();
}

TEST(ReplicaPriorities, UrgentOnesHaveABoundedReserveAndGoFirstInAMessageOfTheirOwn) {
  ReplicaOptions options = WithPriorities();
  options.max_pending_proposals = 4;
  OneReplica node(options);
  node.Follow(Term{1});
  for (const char* command : {"a", "b", "c", "d"}) node.Propose(command);
  const auto ordinary = node.Propose("e");
  node.Propose("!1");
  const auto beyond_the_reserve = node.Propose("!2");
  node.Turn();

  EXPECT_EQ(ordinary->error(), RaftError::kOverloaded);
  EXPECT_EQ(beyond_the_reserve->error(), RaftError::kOverloaded);
  EXPECT_THAT(Forwarded(node), ElementsAre("!1", "abcd"));
}

TEST(ReplicaPriorities, AnUrgentOnePassesThoseThatWaitForCommitsOnLeaderAndFollower) {
  ReplicaOptions options = WithPriorities();
  options.max_sent_bytes = 1;
  OneReplica leader(options);
  OneReplica follower(options);
  leader.Lead();
  follower.Follow(Term{1});
  for (OneReplica* node : {&leader, &follower}) {
    for (const char* command : {"a", "b", "!"}) {
      node->Propose(command);
      node->Turn();
    }
  }
  EXPECT_THAT(Forwarded(follower), ElementsAre("a", "!"));
  EXPECT_THAT(Logged(leader), ElementsAre("a", "!"));

  leader.AcknowledgeAll();
  leader.Settle();
  EXPECT_THAT(Logged(leader), ElementsAre("a", "!", "b"));
}

TEST(ReplicaPriorities, AnOrdinaryOneIsNotSentWithTheLastThirdOfItsTime) {
  ReplicaOptions options = WithPriorities();
  options.request_timeout = 90 * options.tick - 2 * options.core.election_ticks * options.tick;  // In all 90.
  options.max_sent_bytes = 1;
  OneReplica node(options);
  const auto wait = [&node](int ticks) {
    for (int i = 0; i < ticks; ++i) {
      node.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
      node.Tick();
    }
  };
  node.Follow(Term{1});
  const auto sent = node.Propose("a");
  node.Turn();
  const auto old = node.Propose("b");
  wait(59);
  const auto young = node.Propose("c");
  EXPECT_EQ(old->calls, 0);

  wait(1);
  EXPECT_EQ(old->error(), RaftError::kOverloaded);
  EXPECT_EQ(sent->calls, 0);
  EXPECT_EQ(young->calls, 0);
  EXPECT_THAT(Forwarded(node), ElementsAre("a"));
}

TEST(ReplicaPriorities, WaitingForALeaderIsNotCalledOverload) {
  ReplicaOptions options = WithPriorities();
  options.request_timeout = options.tick;
  OneReplica node(options);
  const auto outcome = node.Propose("a");
  node.Tick(2 * options.core.election_ticks + 1);
  EXPECT_EQ(outcome->error(), RaftError::kNoLeader);
}

TEST(ReplicaPriorities, ALaggingLeaderKeepsUrgentProposalsQueued) {
  ReplicaOptions options = WithPriorities();
  options.max_unapplied_bytes = 1000;
  OneReplica node(options);
  node.Lead();
  CommitWithoutApplying(node, std::string(1001, 'x'));
  node.log.writes.clear();

  const auto ordinary = node.Propose("a");
  node.Propose("!own");
  ForwardTo(node, "!forwarded");
  EXPECT_EQ(ordinary->error(), RaftError::kOverloaded);
  EXPECT_THAT(Logged(node), IsEmpty());

  node.Apply();
  EXPECT_THAT(Logged(node), UnorderedElementsAre("!own", "!forwarded"));
}

TEST(ReplicaPriorities, AScarceLogBudgetGoesToUrgentProposals) {
  OneReplica node(WithPriorities());
  SlowDown(node);
  node.Propose("own");
  ForwardTo(node, "forwarded");
  node.Propose("!own");
  ForwardTo(node, "!forwarded");

  node.Apply();  // Fast this time: the budget allows two.
  EXPECT_THAT(Logged(node), UnorderedElementsAre("!own", "!forwarded"));
}

TEST(ReplicaPriorities, UrgentProposalsLeaveAQuarterOfTheBudget) {
  OneReplica node(WithPriorities());
  SlowDown(node);
  node.Propose("own");
  for (int i = 0; i < 10; ++i) node.Propose("!");
  node.Apply();  // The budget allows two,
  node.AcknowledgeAll();
  node.Persist();
  node.log.writes.clear();

  node.Apply();  // then for four.

  EXPECT_THAT(Logged(node), ElementsAre("!", "!", "!", "own"));
}

TEST(ReplicaPriorities, AFollowerDoesNotGiveUpOnAnUrgentOneThatIsRejectedForLoad) {
  OneReplica node(WithPriorities());
  node.Follow(Term{1});
  const auto ordinary = node.Propose("a");
  const auto urgent = node.Propose("!");
  node.Turn();
  const std::vector<ProposalId> both = {{node.options.origin, 1}, {node.options.origin, 2}};
  while (ordinary->calls == 0) {
    node.Deliver(kPeer, ForwardRejected{.term = Term{1}, .proposals = both, .overloaded = true});
    node.DeliverInTerm(kPeer, Term{1}, HeartbeatRequest{});
    node.Tick();
  }
  EXPECT_EQ(urgent->calls, 0);
}

TEST(ReplicaPriorities, ForwardsToALeaderWithAStalledApplierAreBounded) {
  for (const char priority : {'x', '!'}) {
    ReplicaOptions options = WithPriorities();
    options.max_unapplied_bytes = 1000;
    OneReplica node(options);
    SlowDown(node);
    ForwardTo(node, std::string(600, priority));
    EXPECT_THAT(node.Sent<ForwardRejected>(kOther), IsEmpty());
    ForwardTo(node, std::string(600, priority));
    EXPECT_THAT(node.Sent<ForwardRejected>(kOther), SizeIs(1));
    ForwardTo(node, std::string(600, priority));
    EXPECT_THAT(node.Sent<ForwardRejected>(kOther), SizeIs(2));
  }
}

}  // namespace
}  // namespace cairn::raft
