#include "kv/api/backend/start_timeline.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

class StartTimelineTest : public testing::Test {
 protected:
  using enum Diversion::Mode;

  Diversion::Mode FollowsAt(int ms) { return timeline_.Step(started_ + std::chrono::milliseconds(ms), true); }
  Diversion::Mode AloneAt(int ms) { return timeline_.Step(started_ + std::chrono::milliseconds(ms), false); }

  const StartTimeline::Clock::time_point started_{std::chrono::hours(1)};
  StartTimeline timeline_{started_, std::chrono::seconds(3)};
};

TEST_F(StartTimelineTest, WithoutAQuorumNobodyIsDiverted) {
  EXPECT_EQ(AloneAt(1200), kUndecided);
  EXPECT_EQ(AloneAt(1300), kOff);
  EXPECT_EQ(AloneAt(60'000), kOff);
}

TEST_F(StartTimelineTest, BesideARunningClusterNoCallArrivesBeforeTheDiversion) {
  EXPECT_EQ(AloneAt(1000), kUndecided);
  EXPECT_EQ(FollowsAt(1100), kUndecided);
  EXPECT_EQ(FollowsAt(1500), kUndecided);
  EXPECT_EQ(FollowsAt(1600), kOn);
}

TEST_F(StartTimelineTest, TheDiversionOutlastsAnElectionButNotTheQuorum) {
  FollowsAt(100);
  EXPECT_EQ(FollowsAt(5000), kOn);
  EXPECT_EQ(AloneAt(7900), kOn);
  EXPECT_EQ(AloneAt(8000), kOff);
}

TEST_F(StartTimelineTest, ASlowElectionLengthensTheOrdinaryStart) {
  EXPECT_EQ(FollowsAt(4000), kOff);
  EXPECT_EQ(FollowsAt(7900), kOff);
  EXPECT_EQ(FollowsAt(8000), kOn);
}

TEST_F(StartTimelineTest, ALongOutageDelaysTheDiversionOnlyBySeconds) {
  EXPECT_EQ(FollowsAt(600'000), kOff);
  EXPECT_EQ(FollowsAt(607'000), kOn);
}

}  // namespace
}  // namespace cairn::kv::api
