#include "kv/space/space_account.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <list>
#include <variant>

#include "raft/base/rng.h"

namespace cairn::kv {
namespace {

using Claim = SpaceAccount::Claim;
using Confirmation = SpaceAccount::Confirmation;
using Report = SpaceAccount::Report;

constexpr std::uint64_t kMegabyte = 1 << 20;

SpaceAccount::Measurement OfThreeVoters(std::uint64_t spendable,
                                        std::uint64_t price_of_all = 1000 * kMegabyte) {
  return {.spendable = spendable,
          .price_of_all = price_of_all,
          .voters = {raft::NodeId{1}, raft::NodeId{2}, raft::NodeId{3}}};
}

class SpaceAccountTest : public testing::Test {
 protected:
  void Hear(std::uint64_t member, std::uint64_t spendable_mb, std::uint64_t claimed_mb = 0) {
    account_.OnReport({.member = raft::NodeId{member},
                       .spendable = spendable_mb * kMegabyte,
                       .claimed = claimed_mb * kMegabyte});
  }
  void ApplyOwnReport() { account_.OnReport(account_.DueReport(/*listed_as_low=*/false).value()); }

  SpaceAccount account_{raft::NodeId{1}};
};

TEST_F(SpaceAccountTest, WithAmpleSpaceNothingIsPricedCountedOrReported) {
  account_.Step(OfThreeVoters(3000 * kMegabyte));
  EXPECT_EQ(account_.deletion_budget(), SpaceAccount::kUnlimited);
  Claim claim;
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(account_.TryClaimPuts(100 * kMegabyte, claim));
  EXPECT_EQ(account_.DueReport(/*listed_as_low=*/false).has_value(), false);
}

TEST_F(SpaceAccountTest, OnlyAMemberFarBelowTheMajorityIsLeftOut) {
  account_.Step(OfThreeVoters(100 * kMegabyte));
  EXPECT_EQ(account_.deletion_budget(), 100 * kMegabyte) << "the others are taken to have the same";
  Hear(2, 60);
  EXPECT_EQ(account_.deletion_budget(), 60 * kMegabyte);
  Hear(2, 10);
  EXPECT_EQ(account_.deletion_budget(), 100 * kMegabyte);
  Hear(3, 15);
  EXPECT_EQ(account_.deletion_budget(), 10 * kMegabyte);
}

TEST_F(SpaceAccountTest, AMemberThatAwaitsASnapshotLimitsNoDeletion) {
  SpaceAccount behind(raft::NodeId{2});
  SpaceAccount::Measurement measurement = OfThreeVoters(60 * kMegabyte);
  account_.Step(OfThreeVoters(100 * kMegabyte));
  for (const bool awaits : {true, false}) {
    measurement.awaits_snapshot = awaits;
    behind.Step(measurement);
    const DiskReport report = behind.DueReport(/*listed_as_low=*/false).value();
    behind.OnReport(report);
    account_.OnReport(report);
    EXPECT_EQ(account_.deletion_budget(), (awaits ? 100 : 60) * kMegabyte);
  }
}

TEST_F(SpaceAccountTest, AMemberReportsItsSpaceAgainAfterItsSnapshot) {
  SpaceAccount::Measurement measurement = OfThreeVoters(3000 * kMegabyte);
  measurement.awaits_snapshot = true;
  account_.Step(measurement);
  account_.Step(OfThreeVoters(3000 * kMegabyte));
  EXPECT_EQ(account_.DueReport(/*listed_as_low=*/false).value().spendable, 3000 * kMegabyte);
}

TEST_F(SpaceAccountTest, AMemberWithSpaceReportsOnceAnotherLacksIt) {
  account_.Step(OfThreeVoters(3000 * kMegabyte));
  Hear(2, 10);
  ApplyOwnReport();
  account_.Step(OfThreeVoters(2900 * kMegabyte));
  EXPECT_FALSE(account_.DueReport(/*listed_as_low=*/false).has_value());
  account_.Step(OfThreeVoters(2500 * kMegabyte));
  EXPECT_TRUE(account_.DueReport(/*listed_as_low=*/false).has_value());
}

TEST_F(SpaceAccountTest, OnlyAMemberThatTheClusterCanSpareWaitsForSpace) {
  using enum Room::Kept;
  SpaceAccount::Measurement low = OfThreeVoters(10 * kMegabyte);
  account_.Step(low);
  EXPECT_EQ(account_.KeptByApplier(/*listed_as_low=*/true, /*majority_is_low=*/false), kNothing);
  low.low = true;
  account_.Step(low);
  EXPECT_EQ(account_.KeptByApplier(false, false), kFloor);
  EXPECT_EQ(account_.KeptByApplier(true, false), kFloorAndTable);
  EXPECT_EQ(account_.KeptByApplier(true, true), kNothing);
  Hear(2, 50);
  Hear(3, 50);
  for (int step = 0; step < 400; ++step) account_.Step(low);
  EXPECT_EQ(account_.KeptByApplier(true, true), kFloorAndTable) << "the others admit deletions of 50 MB";
  Hear(2, 12);
  EXPECT_EQ(account_.KeptByApplier(true, true), kNothing);
}

TEST_F(SpaceAccountTest, TheClaimOfAMemberThatFellSilentExpires) {
  account_.Step(OfThreeVoters(100 * kMegabyte));
  Hear(2, 100, /*claimed_mb=*/100);
  Claim claim;
  EXPECT_FALSE(account_.TryClaimDeletions(1, Report::kIfNeeded, claim));
  for (int step = 0; step < 400; ++step) account_.Step(OfThreeVoters(100 * kMegabyte));
  EXPECT_TRUE(account_.TryClaimDeletions(1, Report::kIfNeeded, claim));
}

TEST_F(SpaceAccountTest, PutsCountUntilTheyHaveEndedAndBeenMeasured) {
  account_.Step(OfThreeVoters(120 * kMegabyte));
  Claim other;
  {
    Claim claim;
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(account_.TryClaimPuts(kMegabyte, claim));
    account_.Step(OfThreeVoters(120 * kMegabyte));
    EXPECT_FALSE(account_.TryClaimPuts(1, other));
  }
  EXPECT_FALSE(account_.TryClaimPuts(1, other));
  account_.Step(OfThreeVoters(120 * kMegabyte));
  EXPECT_TRUE(account_.TryClaimPuts(1, other));
}

TEST_F(SpaceAccountTest, ALargeDeletionYieldsToOneThatWasReportedFirst) {
  account_.Step(OfThreeVoters(100 * kMegabyte));
  Claim claim;
  EXPECT_FALSE(account_.TryClaimDeletions(60 * kMegabyte, Report::kNever, claim));
  ASSERT_TRUE(account_.TryClaimDeletions(60 * kMegabyte, Report::kIfNeeded, claim));
  EXPECT_EQ(account_.Confirm(claim), Confirmation::kPending);
  Hear(2, 100, /*claimed_mb=*/60);
  ApplyOwnReport();
  EXPECT_EQ(account_.Confirm(claim), Confirmation::kWithdrawn);
  ApplyOwnReport();
  Hear(2, 100);
  ASSERT_TRUE(account_.TryClaimDeletions(60 * kMegabyte, Report::kIfNeeded, claim));
  ApplyOwnReport();
  Hear(2, 100, /*claimed_mb=*/60);
  EXPECT_EQ(account_.Confirm(claim), Confirmation::kConfirmed);
  Claim small;
  Hear(2, 100);
  EXPECT_TRUE(account_.TryClaimDeletions(100, Report::kNever, small));
}

// Three members admit large deletions at once. They apply one log at different speeds, and some reports are
// lost.
class ThreeAccounts {
 public:
  static constexpr std::uint64_t kDisk = 100 * kMegabyte;

  explicit ThreeAccounts(std::uint64_t seed) : rng_(seed) {
    for (Member& member : members_) member.account.Step(OfThreeVoters(kDisk));
  }

  // Returns the bytes of the deletions that were proposed.
  std::uint64_t Run() {
    for (int round = 0; round < 400; ++round) {
      Member& member = members_[rng_.Below(members_.size())];
      if (rng_.Chance(1, 3)) Admit(member);
      if (rng_.Chance(1, 2)) Step(member);
      for (std::uint64_t n = rng_.Below(4); n > 0 && member.applied < log_.size(); --n) ApplyNext(member);
    }
    return proposed_;
  }

 private:
  struct Deletion {
    std::uint64_t bytes = 0;
    Claim claim;
    std::optional<std::size_t> index = {};  // Once it is proposed.
  };
  struct Member {
    explicit Member(std::uint64_t id) : account(raft::NodeId{id}) {}
    SpaceAccount account;
    std::list<Deletion> deletions;
    std::size_t applied = 0;
    std::size_t reported = 0;  // The log's length after its last report.
    std::uint64_t spent = 0;
  };

  void Admit(Member& member) {
    Deletion deletion{.bytes = rng_.Between(10, 70) * kMegabyte, .claim = {}};
    if (member.account.TryClaimDeletions(deletion.bytes, Report::kIfNeeded, deletion.claim))
      member.deletions.push_back(std::move(deletion));
  }

  void Step(Member& member) {
    SpaceAccount::Measurement measurement = OfThreeVoters(kDisk - std::min(kDisk, member.spent));
    measurement.store_bytes = member.spent;
    member.account.Step(measurement);
    const std::optional<DiskReport> report = member.account.DueReport(/*listed_as_low=*/false);
    if (report && member.applied >= member.reported && !rng_.Chance(1, 10)) {
      log_.emplace_back(*report);
      member.reported = log_.size();
    }
    for (auto it = member.deletions.begin(); it != member.deletions.end();) {
      const Confirmation confirmation =
          it->index ? Confirmation::kPending : member.account.Confirm(it->claim);
      if (confirmation == Confirmation::kConfirmed) {
        it->index = log_.size();
        log_.emplace_back(it->bytes);
        proposed_ += it->bytes;
      }
      const bool has_ended =
          confirmation == Confirmation::kWithdrawn || (it->index && *it->index < member.applied);
      it = has_ended ? member.deletions.erase(it) : std::next(it);
    }
  }

  void ApplyNext(Member& member) {
    const auto& entry = log_[member.applied++];
    if (const auto* report = std::get_if<DiskReport>(&entry)) return member.account.OnReport(*report);
    member.spent += std::get<std::uint64_t>(entry);
  }

  Rng rng_;
  std::array<Member, 3> members_ = {Member(1), Member(2), Member(3)};
  std::deque<std::variant<DiskReport, std::uint64_t>> log_;
  std::uint64_t proposed_ = 0;
};

TEST(SpaceAccounts, LargeDeletionsThroughSeveralMembersNeverSpendMoreThanThereIs) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    const std::uint64_t proposed = ThreeAccounts(seed).Run();
    ASSERT_LE(proposed, ThreeAccounts::kDisk) << "seed " << seed;
    ASSERT_GT(proposed, 0U) << "seed " << seed;
  }
}

}  // namespace
}  // namespace cairn::kv
