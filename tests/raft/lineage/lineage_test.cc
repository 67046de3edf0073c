#include "raft/lineage/lineage.h"

#include <gtest/gtest.h>

#include "raft/base/rng.h"

namespace cairn::raft {
namespace {

using Log = std::vector<Entry>;

void AddTerm(Log& log, std::uint64_t term, std::uint64_t entries, std::uint64_t nonce) {
  for (std::uint64_t i = 0; i < entries; ++i) {
    Entry& entry = log.emplace_back();
    entry.id = {.term = Term{term}, .index = Index{log.size()}};
    entry.kind = i == 0 ? EntryKind::kEmpty : EntryKind::kCommand;
    entry.proposal.sequence = nonce;
  }
}

Log OneTerm(std::uint64_t entries, std::uint64_t nonce) {
  Log log;
  AddTerm(log, 1, entries, nonce);
  return log;
}

void AddRandomTerms(Log& log, std::uint64_t terms, Rng& rng) {
  for (; terms > 0; --terms) {
    const std::uint64_t term = (log.empty() ? 0 : log.back().id.term.value()) + rng.Between(1, 2);
    const std::uint64_t entries = rng.Between(1, 3);
    AddTerm(log, term, entries, rng.Next());
  }
}

LineageTracker TrackerOf(const Log& log, std::size_t committed, Lineage recorded = {}) {
  return {NodeId{1},
          std::move(recorded),
          {.hard_state = {}, .base = {}, .entries = log, .applied = Index{committed}}};
}

bool Agree(const Log& a, std::size_t a_committed, const Log& b, std::size_t b_committed) {
  return TrackerOf(a, a_committed).Check(NodeId{2}, TrackerOf(b, b_committed).Describe()).ok();
}

VoteRequest Candidate(std::uint64_t term, std::uint64_t index) {
  return {.pre_vote = false, .last_log = {.term = Term{term}, .index = Index{index}}};
}

TEST(Lineage, PrefixesOfOneLogAlwaysAgree) {
  Rng rng(1);
  for (int round = 0; round < 200; ++round) {
    Log log;
    AddRandomTerms(log, rng.Between(1, 100), rng);
    const std::size_t behind = rng.Below(log.size());
    EXPECT_TRUE(Agree(log, behind, log, log.size())) << round;
  }
}

TEST(Lineage, EveryCommittedForkIsFound) {
  Rng rng(2);
  for (int round = 0; round < 1000; ++round) {
    Log first;
    AddRandomTerms(first, rng.Between(1, 6), rng);
    Log second = first;
    second.resize(rng.Below(first.size()));
    AddRandomTerms(second, rng.Between(1, 6), rng);
    EXPECT_FALSE(Agree(first, first.size(), second, second.size())) << round;
    EXPECT_FALSE(Agree(second, second.size(), first, first.size())) << round;
  }
}

TEST(Lineage, AnUncommittedTailMayDiffer) {
  Log stale = OneTerm(3, 7);
  Log current = stale;
  AddTerm(stale, 2, 5, 8);
  AddTerm(current, 3, 2, 9);
  EXPECT_TRUE(Agree(stale, 3, current, 5));
}

TEST(Lineage, TwoLeadersOfOneTermDifferEvenIfNothingIsCommitted) {
  EXPECT_FALSE(Agree(OneTerm(3, 7), 0, OneTerm(3, 8), 0));
}

TEST(Lineage, TwoFoundingsDifferAfterAnyNumberOfTerms) {
  Rng rng(3);
  Log second = OneTerm(5, 8);
  AddRandomTerms(second, 3 * Lineage::kMaxTerms, rng);
  EXPECT_EQ(TrackerOf(second, second.size()).known().terms.size(), Lineage::kMaxTerms);
  EXPECT_FALSE(Agree(OneTerm(3, 7), 3, second, second.size()));
}

TEST(Lineage, IncarnationsTellTheLogsOfEarlierReleasesApart) {
  LineageTracker tracker = TrackerOf(OneTerm(3, 0), 3);
  tracker.SetIncarnations({{NodeId{2}, Incarnation{5}}});
  Lineage other = tracker.Describe();
  other.incarnations[NodeId{2}] = Incarnation{6};
  EXPECT_FALSE(tracker.Check(NodeId{3}, other).ok());
  EXPECT_TRUE(tracker.splits().contains(NodeId{3}));
  EXPECT_TRUE(tracker.Check(NodeId{3}, {}).ok());
  EXPECT_TRUE(tracker.splits().empty());
}

TEST(Lineage, ACandidateNeedsWhatAPeerReportedCommittedAlsoAfterARestart) {
  LineageTracker before = TrackerOf(OneTerm(3, 7), 3);
  EXPECT_TRUE(before.MayElect(Candidate(1, 3)));
  ASSERT_TRUE(before.Accept(NodeId{2}, TrackerOf(OneTerm(9, 7), 8).Describe()).ok());
  const LineageTracker after = TrackerOf(OneTerm(3, 7), 3, before.known());
  EXPECT_FALSE(after.MayElect(Candidate(1, 7)));
  EXPECT_TRUE(after.MayElect(Candidate(1, 8)));
}

TEST(Lineage, AnEmptyMemberKeepsToTheFirstHistoryAndPassesNothingOn) {
  LineageTracker tracker = TrackerOf({}, 0);
  EXPECT_TRUE(tracker.Accept(NodeId{2}, TrackerOf(OneTerm(3, 7), 3).Describe()).ok());
  EXPECT_FALSE(tracker.Accept(NodeId{3}, TrackerOf(OneTerm(3, 8), 3).Describe()).ok());
  EXPECT_FALSE(tracker.MayElect(Candidate(0, 0)));
  EXPECT_EQ(tracker.Describe(), Lineage());
  EXPECT_TRUE(tracker.splits().empty());
}

TEST(Lineage, OnlyASplitFromASilentNonMemberExpires) {
  LineageTracker tracker = TrackerOf(OneTerm(3, 7), 3);
  MemberConfig members;
  members.voters = {NodeId{1}, NodeId{2}};
  for (const NodeId peer : {NodeId{2}, NodeId{3}, NodeId{4}}) tracker.NoteSplit(peer, "");
  tracker.ExpireSplits(members);
  tracker.NoteSplit(NodeId{3}, "");
  tracker.ExpireSplits(members);
  EXPECT_EQ(tracker.splits(), (std::map<NodeId, std::string>{{NodeId{2}, ""}, {NodeId{3}, ""}}));
}

TEST(Lineage, TheOwnLogOutranksTheRecord) {
  Log cut = OneTerm(3, 7);
  AddTerm(cut, 2, 1, 8);
  const LineageTracker tracker = TrackerOf(cut, 4, TrackerOf(OneTerm(9, 7), 9).known());
  EXPECT_EQ(tracker.known(), TrackerOf(cut, 4).known());
}

TEST(Lineage, AnAppendContradictsOnlyCommittedEntries) {
  Log leader = OneTerm(3, 7);
  AddTerm(leader, 2, 1, 8);
  const AppendRequest append{.previous = leader[2].id, .entries = {leader[3]}, .commit = {}};
  EXPECT_FALSE(TrackerOf(OneTerm(5, 7), 3).IsForeignLeader(NodeId{2}, Term{2}, &append));
  EXPECT_TRUE(TrackerOf(OneTerm(5, 7), 4).IsForeignLeader(NodeId{2}, Term{2}, &append));
}

TEST(Lineage, AnAppendAfterTheSameTermAndIndexOfAnotherLeaderContradicts) {
  const Log log = OneTerm(3, 7);
  AppendRequest append{.previous = log.back().id, .entries = {}, .commit = {}};
  append.previous_nonce = TrackerOf(log, 3).NonceOf(Term{1});
  EXPECT_FALSE(TrackerOf(log, 3).IsForeignLeader(NodeId{2}, Term{2}, &append));
  EXPECT_TRUE(TrackerOf(OneTerm(3, 8), 3).IsForeignLeader(NodeId{2}, Term{2}, &append));
}

TEST(Lineage, TheHeartbeatsOfALeaderThatContradictedAreForeignForItsTerm) {
  LineageTracker tracker = TrackerOf(OneTerm(3, 7), 3);
  const AppendRequest append{.previous = {}, .entries = OneTerm(1, 8), .commit = {}};
  ASSERT_TRUE(tracker.IsForeignLeader(NodeId{2}, Term{1}, &append));
  tracker.ResetIfEmpty({});
  EXPECT_TRUE(tracker.IsForeignLeader(NodeId{2}, Term{1}, nullptr));
  EXPECT_FALSE(tracker.IsForeignLeader(NodeId{2}, Term{2}, nullptr));
}

TEST(Lineage, AnEmptyMemberFollowsALeaderThatContradictedOnlyWhatItHasForgotten) {
  LineageTracker tracker = TrackerOf({}, 0, TrackerOf(OneTerm(3, 7), 3).known());
  const Log founded = OneTerm(1, 8);
  const AppendRequest append{.previous = {}, .entries = founded, .commit = {}};
  ASSERT_TRUE(tracker.IsForeignLeader(NodeId{2}, Term{1}, &append));
  tracker.ResetIfEmpty(TrackerOf(founded, 1).Describe());
  EXPECT_FALSE(tracker.IsForeignLeader(NodeId{2}, Term{1}, nullptr));
  EXPECT_FALSE(tracker.IsForeignLeader(NodeId{2}, Term{1}, &append));
}

}  // namespace
}  // namespace cairn::raft
