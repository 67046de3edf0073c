#include "raft/replica/requests/pending_proposals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cairn::raft {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::uint64_t kOrigin = 5;
constexpr NodeId kLeader{2};
using RejectedFor = PendingProposals::RejectedFor;

class PendingProposalsTest : public testing::Test {
 protected:
  void Add(std::string bytes, std::uint64_t deadline = 100) {
    pending_.Add(Payload::FromString(std::move(bytes)), [](const auto&) {}, deadline, {});
  }
  std::vector<RaftError> Errors() {
    std::vector<RaftError> errors;
    for (const auto& response : pending_.TakeResponses()) errors.push_back(*RaftErrorOf(response.status));
    return errors;
  }
  // Without a `leader`, to this member's own log.
  void Send(int count, Term term, std::optional<NodeId> leader) {
    for (int i = 0; i < count; ++i) {
      const ProposalId id = pending_.Send(Priority::kOrdinary, term, leader.value_or(NodeId{1})).id;
      if (!leader) pending_.Appended(id);
    }
  }
  // Sends all and takes them back.
  std::vector<RoutedProposal> Queued() {
    std::vector<RoutedProposal> all;
    for (const Priority priority : {Priority::kUrgent, Priority::kOrdinary}) {
      while (pending_.Peek(priority)) all.push_back(pending_.Send(priority, Term{99}, kLeader));
    }
    for (const RoutedProposal& each : all) pending_.Rejected(each.id, Term{99}, RejectedFor::kNotLeading);
    return all;
  }
  std::vector<std::uint64_t> QueuedSequences() {
    std::vector<std::uint64_t> sequences;
    for (const RoutedProposal& proposal : Queued()) sequences.push_back(proposal.id.sequence);
    return sequences;
  }
  static ProposalId Id(std::uint64_t sequence) { return {.origin = kOrigin, .sequence = sequence}; }

  PendingProposals pending_{kOrigin, {.count = 4, .bytes = 100}};
};

TEST_F(PendingProposalsTest, QueuedComeInOrderOfArrival) {
  Add("12345");
  Add("67890");
  Add("x");
  EXPECT_THAT(QueuedSequences(), ElementsAre(1, 2, 3));
}

TEST_F(PendingProposalsTest, RejectedOnesGoBackToTheirPlace) {
  Add("a");
  Add("b");
  Add("c");
  Send(2, Term{1}, kLeader);
  EXPECT_EQ(pending_.sent_bytes(), 2U);
  pending_.Rejected(Id(2), Term{1}, RejectedFor::kNotLeading);
  EXPECT_THAT(QueuedSequences(), ElementsAre(2, 3));
  pending_.Rejected(Id(1), Term{1}, RejectedFor::kNotLeading);
  EXPECT_THAT(QueuedSequences(), ElementsAre(1, 2, 3));
  EXPECT_EQ(pending_.sent_bytes(), 0U);
}

TEST_F(PendingProposalsTest, ARejectionOfWhatWasNotForwardedMeansNothing) {
  Add("a");
  pending_.Rejected(Id(1), Term{1}, RejectedFor::kNotLeading);  // Never sent.
  Send(1, Term{1}, std::nullopt);                               // Our own log has it.
  pending_.Rejected(Id(1), Term{1}, RejectedFor::kNotLeading);
  pending_.Rejected(Id(9), Term{1}, RejectedFor::kLoad);
  Add("b");
  Send(1, Term{1}, kLeader);
  pending_.Rejected({.origin = kOrigin + 1, .sequence = 2}, Term{1}, RejectedFor::kLoad);  // Of another life.
  EXPECT_THAT(QueuedSequences(), IsEmpty());
  EXPECT_THAT(Errors(), IsEmpty());
}

TEST_F(PendingProposalsTest, ALaterCommittedTermLosesEarlierOnesAndSparesTheRest) {
  Add("old");
  Send(1, Term{1}, std::nullopt);
  Add("new");
  Send(1, Term{3}, kLeader);
  Add("queued");
  EXPECT_FALSE(pending_.Committed({.term = Term{1}, .index = Index{1}}, {}));
  EXPECT_THAT(Errors(), IsEmpty());
  EXPECT_FALSE(pending_.Committed({.term = Term{3}, .index = Index{2}}, {}));
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kLost));
  EXPECT_TRUE(pending_.Committed({.term = Term{3}, .index = Index{3}}, Id(2)));
  EXPECT_EQ(pending_.count(), 1U);
}

TEST_F(PendingProposalsTest, ALostForwardGoesBackToItsPlaceAndKeepsItsDeadline) {
  Add("old", 10);
  Send(1, Term{1}, kLeader);
  Add("new!");
  Send(1, Term{3}, kLeader);
  Add("queued");
  EXPECT_FALSE(pending_.Committed({.term = Term{1}, .index = Index{1}}, {}));
  EXPECT_THAT(QueuedSequences(), ElementsAre(3));

  EXPECT_FALSE(pending_.Committed({.term = Term{3}, .index = Index{2}}, {}));
  EXPECT_THAT(Errors(), IsEmpty());
  ASSERT_THAT(QueuedSequences(), ElementsAre(1, 3));
  EXPECT_EQ(Queued().front().payload.bytes(), "old");
  EXPECT_EQ(pending_.sent_bytes(), 4U);

  pending_.Expire(10, RaftError::kNoLeader);
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kNoLeader));
}

TEST_F(PendingProposalsTest, ALostConnectionSaysNothingOfWhatIsSentAgainInALaterTerm) {
  Add("a");
  Send(1, Term{1}, kLeader);
  pending_.ConnectionLost(kLeader, 10);
  EXPECT_FALSE(pending_.Committed({.term = Term{2}, .index = Index{1}}, {}));
  Send(1, Term{2}, kLeader);
  pending_.Expire(10, RaftError::kNoLeader);
  EXPECT_THAT(Errors(), IsEmpty());
}

TEST_F(PendingProposalsTest, ARequeuedForwardThatIsLostLocallyFails) {
  Add("a");
  Send(1, Term{1}, kLeader);
  EXPECT_FALSE(pending_.Committed({.term = Term{2}, .index = Index{1}}, {}));
  Send(1, Term{2}, std::nullopt);
  EXPECT_FALSE(pending_.Committed({.term = Term{3}, .index = Index{2}}, {}));
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kLost));
  EXPECT_THAT(QueuedSequences(), IsEmpty());
}

TEST_F(PendingProposalsTest, AnEntryFromBeforeARestartMatchesNoProposal) {
  Add("a");
  Send(1, Term{1}, std::nullopt);
  EXPECT_FALSE(
      pending_.Committed({.term = Term{1}, .index = Index{1}}, {.origin = kOrigin + 1, .sequence = 1}));
  EXPECT_EQ(pending_.count(), 1U);
}

TEST_F(PendingProposalsTest, ASnapshotLeavesUnknownWhatItMayHoldAndSparesLaterTerms) {
  Add("a");
  Send(1, Term{3}, kLeader);
  Add("b");
  Send(1, Term{4}, kLeader);
  pending_.Skipped({.term = Term{3}, .index = Index{10}});
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kUnknown));
  EXPECT_EQ(pending_.count(), 1U);
}

TEST_F(PendingProposalsTest, AQueuedOneThatExpiresDidNotHappenASentOneMay) {
  Add("sent", 10);
  Send(1, Term{1}, kLeader);
  Add("queued", 10);
  Add("later", 11);
  pending_.Expire(9, RaftError::kNoLeader);
  EXPECT_THAT(Errors(), IsEmpty());
  pending_.Expire(10, RaftError::kNoLeader);
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kTimeout, RaftError::kNoLeader));
  EXPECT_THAT(QueuedSequences(), ElementsAre(3));
}

TEST_F(PendingProposalsTest, AnUrgentOneIsNotRejectedForHavingLittleTimeLeft) {
  Add("ordinary", 10);
  pending_.Add(Payload::FromString("urgent"), [](const auto&) {}, 10, {.priority = Priority::kUrgent});
  pending_.RejectExpiringBy(10);
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kOverloaded));
  EXPECT_THAT(QueuedSequences(), ElementsAre(2));
}

TEST_F(PendingProposalsTest, AStuckProposalIsEvictedWithoutRejectingOthers) {
  Add("stuck", 1000);
  Send(1, Term{1}, kLeader);
  std::vector<RaftError> errors;
  for (int i = 0; i < 100; ++i) {
    const ProposalId id = pending_.next_id();
    Add("x", 1000);
    for (const RaftError error : Errors()) errors.push_back(error);
    Send(1, Term{1}, std::nullopt);
    EXPECT_TRUE(pending_.Committed({.term = Term{1}, .index = Index{1}}, id));
  }
  EXPECT_THAT(errors, ElementsAre(RaftError::kUnknown));
  EXPECT_EQ(pending_.count(), 0U);
}

// An entry is what a leader wrote. None of these comes from a correct one.
TEST_F(PendingProposalsTest, AContradictedProposalIsUnknownAndNotResent) {
  Add("queued");
  Add("sent in term 3");
  EXPECT_FALSE(pending_.Committed({.term = Term{2}, .index = Index{1}}, Id(1)));
  EXPECT_THAT(QueuedSequences(), ElementsAre(2));
  Send(1, Term{3}, kLeader);
  EXPECT_FALSE(pending_.Committed({.term = Term{2}, .index = Index{2}}, Id(2)));
  EXPECT_FALSE(pending_.Committed({.term = Term{2}, .index = Index{3}}, Id(99)));  // Not given out yet.
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kUnknown, RaftError::kUnknown));
  EXPECT_EQ(pending_.contradictions(), 2U);
  EXPECT_EQ(pending_.count(), 0U);
  EXPECT_EQ(pending_.sent_bytes(), 0U);
}

TEST_F(PendingProposalsTest, OneLargerThanTheWholeBoundPassesAlone) {
  Add(std::string(1000, 'x'));
  EXPECT_THAT(Errors(), IsEmpty());
  Add("y");
  EXPECT_THAT(Errors(), ElementsAre(RaftError::kOverloaded));
}

}  // namespace
}  // namespace cairn::raft
