#include "kv/apply/divergence_detector.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace cairn::kv {
namespace {

constexpr std::uint64_t kRight = 7;
constexpr std::uint64_t kWrong = 8;

raft::MemberConfig Voters(std::initializer_list<std::uint64_t> ids) {
  raft::MemberConfig config;
  for (const std::uint64_t id : ids) config.voters.emplace_back(id);
  return config;
}

// The court of member 1 of three, which has `own` everywhere.
class DetectorFixture {
 public:
  explicit DetectorFixture(std::optional<std::uint64_t> own) : own_(own) {}

  DivergenceDetector::Findings After(std::uint64_t member, std::uint64_t digest, std::uint64_t index = 100) {
    detector_.OnReport({.member = raft::NodeId{member}, .index = raft::Index{index}, .digest = digest},
                       {.digest = own_}, config);
    return detector_.findings();
  }

  void ChangeVoters(std::initializer_list<std::uint64_t> ids) {
    config = Voters(ids);
    detector_.OnMembership(config);
  }

  raft::MemberConfig config = Voters({1, 2, 3});

 private:
  const std::optional<std::uint64_t> own_;
  DivergenceDetector detector_{raft::NodeId{1}};
};

TEST(DivergenceDetector, ReportsNothingWhileDigestsMatch) {
  DetectorFixture detector(kRight);
  const DivergenceDetector::Findings findings = detector.After(2, kRight);
  EXPECT_EQ(findings.to_report, std::nullopt);
  EXPECT_FALSE(findings.undecided);
  EXPECT_EQ(findings.minority, std::nullopt);
}

TEST(DivergenceDetector, ReportsAMismatchAndIsOutvotedByAThirdReport) {
  DetectorFixture detector(kWrong);
  const DivergenceDetector::Findings first = detector.After(2, kRight);
  EXPECT_EQ(first.to_report,
            (DigestReport{.member = raft::NodeId{1}, .index = raft::Index{100}, .digest = kWrong}));
  EXPECT_EQ(first.minority, std::nullopt) << "one against one decides nothing";
  EXPECT_EQ(detector.After(1, kWrong).to_report, std::nullopt) << "said once";
  const DivergenceDetector::Findings last = detector.After(3, kRight);
  ASSERT_TRUE(last.minority.has_value());
  EXPECT_NE(last.minority->find("entry 100"), std::string::npos) << *last.minority;
}

TEST(DivergenceDetector, ReportsWhenOtherMembersDisagree) {
  DetectorFixture detector(kRight);
  detector.After(2, kRight);
  const DivergenceDetector::Findings contested = detector.After(3, kWrong);
  EXPECT_TRUE(contested.undecided);
  ASSERT_TRUE(contested.to_report.has_value());
  const DivergenceDetector::Findings decided = detector.After(1, kRight);
  EXPECT_FALSE(decided.undecided);
  EXPECT_EQ(decided.minority, std::nullopt);
  EXPECT_EQ(detector.After(3, kWrong).to_report, std::nullopt) << "a late report opens nothing again";
}

TEST(DivergenceDetector, WithoutAMajorityNoMemberIsDiverged) {
  DetectorFixture detector(kRight);
  detector.After(1, kRight);
  detector.After(2, kWrong);
  const DivergenceDetector::Findings findings = detector.After(3, kWrong + 1);
  EXPECT_TRUE(findings.undecided);
  EXPECT_EQ(findings.minority, std::nullopt);
}

TEST(DivergenceDetector, LearnersAreCheckedButNotCounted) {
  DetectorFixture detector(kWrong);
  detector.config = Voters({2, 3});
  detector.config.learners = {raft::NodeId{1}, raft::NodeId{4}};
  detector.After(4, kRight);
  EXPECT_EQ(detector.After(2, kRight).minority, std::nullopt) << "a learner and one voter of two";
  EXPECT_TRUE(detector.After(3, kRight).minority.has_value());
}

TEST(DivergenceDetector, ReportsNothingWithoutItsOwnDigest) {
  DetectorFixture detector(std::nullopt);
  detector.After(2, kRight);
  const DivergenceDetector::Findings findings = detector.After(3, kWrong);
  EXPECT_TRUE(findings.undecided);
  EXPECT_EQ(findings.to_report, std::nullopt);
}

TEST(DivergenceDetector, ARemovedMemberLeavesNoMismatch) {
  DetectorFixture detector(kRight);
  EXPECT_TRUE(detector.After(2, kWrong).undecided);
  detector.ChangeVoters({1, 3});
  EXPECT_FALSE(detector.After(2, kWrong, 200).undecided);
}

TEST(DivergenceDetector, DropsOldRounds) {
  DetectorFixture detector(kRight);
  DivergenceDetector::Findings findings;
  for (std::uint64_t index = 1; index <= 100; ++index) findings = detector.After(2, kWrong, index);
  ASSERT_TRUE(findings.to_report.has_value());
  EXPECT_GT(findings.to_report->index, raft::Index{80}) << "the next report tells as much";
}

}  // namespace
}  // namespace cairn::kv
