#include "kv/model/alarm.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::kv {
namespace {

std::vector<raft::NodeId> Ids(const std::vector<std::uint64_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

bool DisksAreLow(const std::vector<std::uint64_t>& low, const std::vector<std::uint64_t>& voters,
                 const std::vector<std::uint64_t>& outgoing = {}) {
  const raft::MemberConfig config{
      .voters = Ids(voters), .outgoing = Ids(outgoing), .learners = Ids({9}), .learners_next = {}};
  return Alarms{.low_on_disk = Ids(low)}.DisksAreLow(config);
}

TEST(Alarms, DisksAreLowUnlessAMajorityOfVotersHasSpace) {
  EXPECT_FALSE(DisksAreLow({}, {1}));
  EXPECT_TRUE(DisksAreLow({1}, {1}));
  EXPECT_TRUE(DisksAreLow({1}, {1, 2})) << "both are needed";
  EXPECT_FALSE(DisksAreLow({1}, {1, 2, 3})) << "one member alone stops nobody";
  EXPECT_TRUE(DisksAreLow({1, 3}, {1, 2, 3}));
  EXPECT_TRUE(DisksAreLow({1, 2}, {1, 2, 3, 4}));
  EXPECT_FALSE(DisksAreLow({1, 2}, {1, 2, 3, 4, 5}));
}

TEST(Alarms, DisksOfLearnersAndNonMembersDoNotCount) {
  EXPECT_FALSE(DisksAreLow({7, 8, 9}, {1, 2, 3}));
  EXPECT_FALSE(DisksAreLow({1, 9}, {1, 2, 3}));
}

TEST(Alarms, AJointConfigurationNeedsSpaceInBothMajorities) {
  EXPECT_TRUE(DisksAreLow({1, 2}, {3, 4, 5}, {1, 2, 3}));
  EXPECT_FALSE(DisksAreLow({1, 4}, {3, 4, 5}, {1, 2, 3}));
}

TEST(Alarms, AreWrittenAsEtcdWritesThem) {
  EXPECT_EQ(TextOf({.member = 13668033151171901709U, .type = AlarmType::kNoSpace}),
            "memberID:13668033151171901709 alarm:NOSPACE ");
  EXPECT_EQ(TextOf({.member = 0, .type = AlarmType::kCorrupt}), "alarm:CORRUPT ");
}

}  // namespace
}  // namespace cairn::kv
