#include "kv/api/backend/start_timeline.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

class StartTimelineTest : public testing::Test {
 protected:
  using enum StartTimeline::Mode;

  StartTimeline::Mode FollowsAt(int ms) {
    return timeline_.Step(started_ + std::chrono::milliseconds(ms), true);
  }
  StartTimeline::Mode AloneAt(int ms) {
    return timeline_.Step(started_ + std::chrono::milliseconds(ms), false);
  }

  const StartTimeline::Clock::time_point started_{std::chrono::hours(1)};
  StartTimeline timeline_{started_, std::chrono::seconds(3)};
};

TEST_F(StartTimelineTest, WithoutAQuorumNoHandshakeIsHeld) {
  EXPECT_EQ(AloneAt(1200), kUndecided);
  EXPECT_EQ(AloneAt(1300), kAlone);
  EXPECT_EQ(AloneAt(60'000), kAlone);
}

TEST_F(StartTimelineTest, BesideARunningClusterNoCallArrivesBeforeTheHold) {
  EXPECT_EQ(AloneAt(1000), kUndecided);
  EXPECT_EQ(FollowsAt(1100), kUndecided);
  EXPECT_EQ(FollowsAt(1500), kUndecided);
  EXPECT_EQ(FollowsAt(1600), kCatchesUp);
}

TEST_F(StartTimelineTest, TheHoldOutlastsAnElectionButNotTheQuorum) {
  FollowsAt(100);
  EXPECT_EQ(FollowsAt(5000), kCatchesUp);
  EXPECT_EQ(AloneAt(7900), kCatchesUp);
  EXPECT_EQ(AloneAt(8000), kAlone);
}

TEST_F(StartTimelineTest, ASlowElectionLengthensTheOrdinaryStart) {
  EXPECT_EQ(FollowsAt(4000), kAlone);
  EXPECT_EQ(FollowsAt(7900), kAlone);
  EXPECT_EQ(FollowsAt(8000), kCatchesUp);
}

TEST_F(StartTimelineTest, ALongOutageDelaysTheHoldOnlyBySeconds) {
  EXPECT_EQ(FollowsAt(600'000), kAlone);
  EXPECT_EQ(FollowsAt(607'000), kCatchesUp);
}

}  // namespace
}  // namespace cairn::kv::api
