#include "kv/client/keep_alive_schedule.h"

#include <gtest/gtest.h>

#include "tests/kv/client/fake_time.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A lease of 9 s: asked every 3 s.
KeepAliveSchedule NineSeconds(milliseconds response_timeout = milliseconds(1000)) {
  return KeepAliveSchedule(kStart, seconds(9), response_timeout);
}

TEST(KeepAliveSchedule, AsksAtOnceAndThenEveryThirdOfTheTtl) {
  KeepAliveSchedule schedule = NineSeconds();
  EXPECT_EQ(schedule.next_request(), kStart);
  schedule.OnSent(After(100));
  schedule.OnAnswer(seconds(9));
  EXPECT_EQ(schedule.next_request(), After(3100));
  schedule.OnSent(After(3150));
  schedule.OnAnswer(seconds(30));
  EXPECT_EQ(schedule.next_request(), After(13'150));
}

TEST(KeepAliveSchedule, SendsOneRequestAtATime) {
  KeepAliveSchedule schedule = NineSeconds();
  EXPECT_FALSE(schedule.asked());
  schedule.OnSent(kStart);
  EXPECT_TRUE(schedule.asked());
  EXPECT_EQ(schedule.next_request(), SteadyTime::max());
}

TEST(KeepAliveSchedule, ShortLeasesKeepTheMinimumInterval) {
  KeepAliveSchedule schedule(kStart, seconds(1), seconds(3));
  schedule.OnSent(kStart);
  schedule.OnAnswer(seconds(1));
  EXPECT_EQ(schedule.next_request(), After(500));
}

TEST(KeepAliveSchedule, TheTtlCountsFromTheSendTime) {
  KeepAliveSchedule schedule = NineSeconds();
  EXPECT_EQ(schedule.deadline(), After(9000));
  schedule.OnSent(After(1000));
  // Regardless of the response's delay.
  schedule.OnAnswer(seconds(9));
  EXPECT_EQ(schedule.deadline(), After(10'000));
  EXPECT_FALSE(schedule.IsOver(After(9999)));
  EXPECT_TRUE(schedule.IsOver(After(10'000)));
}

TEST(KeepAliveSchedule, APendingRequestDoesNotExtendTheDeadline) {
  KeepAliveSchedule schedule = NineSeconds();
  schedule.OnSent(After(1000));
  schedule.OnStreamEnd();
  schedule.OnSent(After(2000));
  EXPECT_EQ(schedule.deadline(), After(9000));
}

TEST(KeepAliveSchedule, AResponseCorrectsTheEstimatedTtl) {
  KeepAliveSchedule schedule(kStart, seconds(60), seconds(3));
  schedule.OnSent(kStart);
  schedule.OnAnswer(seconds(6));
  EXPECT_EQ(schedule.deadline(), After(6000));
  EXPECT_EQ(schedule.next_request(), After(2000));
}

TEST(KeepAliveSchedule, TheResponseTimeoutIsAtMostAThirdOfTheTtl) {
  EXPECT_EQ(NineSeconds(seconds(60)).patience(), seconds(3));
  EXPECT_EQ(NineSeconds(milliseconds(200)).patience(), milliseconds(200));
}

TEST(KeepAliveSchedule, ALostRequestIsResentAtOnce) {
  KeepAliveSchedule schedule = NineSeconds();
  schedule.OnSent(After(100));
  schedule.OnAnswer(seconds(9));
  schedule.OnSent(After(3100));
  schedule.OnStreamEnd();
  EXPECT_FALSE(schedule.asked());
  EXPECT_LE(schedule.next_request(), After(3100));
}

TEST(KeepAliveSchedule, RenewsEarlyAfterAnIdleStreamBreaks) {
  KeepAliveSchedule schedule = NineSeconds();
  schedule.OnStreamEnd();
  EXPECT_EQ(schedule.next_request(), kStart);
  schedule.OnSent(After(100));
  schedule.OnAnswer(seconds(9));
  schedule.OnStreamEnd();
  EXPECT_EQ(schedule.next_request(), After(600));
}

TEST(KeepAliveSchedule, HoldsTtlsOfCenturies) {
  KeepAliveSchedule schedule = NineSeconds();
  schedule.OnSent(kStart);
  schedule.OnAnswer(seconds(9'000'000'000));
  EXPECT_FALSE(schedule.IsOver(kStart + std::chrono::hours(24 * 300)));
  EXPECT_GT(schedule.next_request(), kStart);
}

}  // namespace
}  // namespace cairn::kv::client
