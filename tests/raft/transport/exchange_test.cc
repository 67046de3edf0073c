#include "raft/transport/exchange.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

class ReadDeferralTest : public ::testing::Test {
 protected:
  bool DefersAfter(std::chrono::microseconds pause, std::size_t payload_bytes = 100,
                   std::size_t appends = 1) {
    Frame frame;
    for (std::size_t i = 0; i < appends; ++i) frame.messages.push_back(testing::Numbered(1, payload_bytes));
    return deferral_.ShouldDefer(frame, payload_bytes, now_ += pause);
  }

  ReadDeferral deferral_;
  ReadDeferral::Time now_;
};

TEST_F(ReadDeferralTest, NeedsOneSmallAppendOnAQuietStream) {
  EXPECT_TRUE(DefersAfter(ReadDeferral::kQuietTime));
  EXPECT_FALSE(DefersAfter(ReadDeferral::kQuietTime / 2));
  EXPECT_FALSE(DefersAfter(ReadDeferral::kQuietTime, 0));  // Only the commit index, which gets no response.
  EXPECT_FALSE(DefersAfter(ReadDeferral::kQuietTime, ReadDeferral::kMaxFrameBytes + 1));
  EXPECT_FALSE(DefersAfter(ReadDeferral::kQuietTime, 100, 2));
  EXPECT_FALSE(DefersAfter(ReadDeferral::kQuietTime, 100, 0));
}

TEST_F(ReadDeferralTest, ASlowDiskGetsOneAttemptForEachBackoff) {
  for (int i = 0; i < ReadDeferral::kTimeoutsUntilBackoff; ++i) {
    EXPECT_TRUE(DefersAfter(ReadDeferral::kQuietTime));
    deferral_.OnTimeout(now_);
  }
  EXPECT_FALSE(DefersAfter(ReadDeferral::kBackoff / 2));
  EXPECT_TRUE(DefersAfter(ReadDeferral::kBackoff / 2));
  deferral_.OnTimeout(now_);
  EXPECT_FALSE(DefersAfter(ReadDeferral::kBackoff / 2));
}

TEST_F(ReadDeferralTest, SingleSlowSyncsCauseNoBackoff) {
  for (int i = 0; i < 10; ++i) {
    EXPECT_TRUE(DefersAfter(ReadDeferral::kQuietTime));
    i % 2 == 0 ? deferral_.OnTimeout(now_) : deferral_.OnWrittenInTime();
  }
}

// A follower whose disk hangs sends no acknowledgement, and must still receive heartbeats.
TEST(DeferredRead, StartsWithAndWithoutAResponse) {
  testing::TestMember follower(1);
  testing::TestMember leader(2);
  testing::Connect({&follower, &leader});
  for (std::uint64_t i = 1; i <= 60; ++i) {
    std::this_thread::sleep_for(ReadDeferral::kQuietTime);
    leader.transport->Send(follower.id(), testing::Numbered(i, 100));
    leader.transport->Flush();
    ASSERT_TRUE(follower.recorder.WaitFor([i](const auto& seen) { return seen.messages.size() == i; }));
    if (i % 3 == 0) continue;
    follower.transport->Send(leader.id(), testing::Numbered(i));
    follower.transport->Flush();
  }
  EXPECT_EQ(follower.StatsOf(leader.id()).streams_broken, 0U);
}

}  // namespace
}  // namespace cairn::raft
