#include "tests/jepsen/scripted/membership_rules.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace cairn::jepsen {
namespace {

using Member = MembershipSample::Member;

constexpr Member kFirst{.id = 0xa, .node = 0};
constexpr Member kSecond{.id = 0xb, .node = 1};
constexpr Member kLearner{.id = 0xc, .node = 1, .votes = false};
constexpr Member kSuccessor{.id = 0xc, .node = 1};

class MembershipRulesTest : public testing::Test {
 protected:
  std::string Violation(std::size_t size, std::vector<Member> members) {
    return std::string(rules_.Check({.size = size, .members = std::move(members)}).message());
  }

  MembershipRules rules_{MembershipSample{.size = 2, .members = {kFirst, kSecond}}};
};

TEST_F(MembershipRulesTest, AcceptsAReplacementThroughAJointChange) {
  rules_.Release(1);
  EXPECT_EQ(Violation(2, {kFirst, kSecond, kLearner}), "");
  EXPECT_EQ(Violation(2, {kFirst, kSecond, kSuccessor}), "");
  EXPECT_EQ(Violation(2, {kFirst, kSuccessor}), "");
}

TEST_F(MembershipRulesTest, RejectsARemovalBeforeThePromotion) {
  rules_.Release(1);
  EXPECT_EQ(Violation(2, {kFirst, kLearner}), "the cluster shrank to 1 voters, below its size of 2");
}

TEST_F(MembershipRulesTest, RejectsTheReplacementOfAnIntactMember) {
  EXPECT_EQ(Violation(2, {kFirst, kSuccessor}), "n2 had to stay a voter, and was removed");
}

TEST_F(MembershipRulesTest, RejectsAnOutsiderEvenWithinTheSize) {
  EXPECT_EQ(Violation(3, {kFirst, kSecond, {.id = 0xd, .node = {}, .votes = false}}),
            "an outsider was admitted as d");
}

TEST_F(MembershipRulesTest, ARemovedMemberNeedsAFreePlaceAndANewId) {
  rules_.Release(1);
  EXPECT_EQ(Violation(1, {kFirst, kSecond}), "");
  EXPECT_EQ(Violation(1, {kFirst}), "");
  EXPECT_EQ(Violation(1, {kFirst, kLearner}), "the cluster grew to 2 members, beyond its size of 1");
  EXPECT_EQ(Violation(2, {kFirst, kSecond}), "the removed member b is listed again");
  EXPECT_EQ(Violation(2, {kFirst, kLearner}), "");
}

TEST_F(MembershipRulesTest, ANodeThatAnOperatorRemovedStaysOutUntilItIsUnbarred) {
  rules_.NoteRemoval(1);
  EXPECT_EQ(Violation(2, {kFirst}), "");
  EXPECT_EQ(Violation(2, {kFirst, kLearner}), "n2 was admitted, although an operator had removed it");
  rules_.Unbar(1);
  EXPECT_EQ(Violation(2, {kFirst, kLearner}), "");
}

TEST_F(MembershipRulesTest, ABarredNodeKeepsItsMemberAndGetsNoSuccessor) {
  rules_.Bar(1, "it cannot start");
  EXPECT_EQ(Violation(2, {kFirst, kSecond}), "");
  EXPECT_EQ(Violation(2, {kFirst, kSecond, kLearner}), "n2 was admitted, although it cannot start");
}

TEST_F(MembershipRulesTest, RejectsASecondSuccessor) {
  EXPECT_EQ(Violation(2, {kFirst, kSecond, kLearner, {.id = 0xd, .node = 1, .votes = false}}),
            "n2 is listed 3 times");
}

}  // namespace
}  // namespace cairn::jepsen
