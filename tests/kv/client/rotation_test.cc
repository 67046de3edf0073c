#include "kv/client/rotation.h"

#include <gtest/gtest.h>

#include <utility>

#include "tests/kv/client/fake_time.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

TEST(Rotation, BeginsWithTheFirstAtOnce) {
  const Rotation rotation(3, 1, kStart, 7);
  EXPECT_EQ(rotation.endpoint(), 1U);
  EXPECT_EQ(rotation.open_at(), kStart);
}

TEST(Rotation, GoesThroughTheOthersAtOnceAndPausesWhenAllHaveFailed) {
  Rotation rotation(3, 1, kStart, 7);
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.endpoint(), 2U);
  EXPECT_EQ(rotation.open_at(), kStart);
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.endpoint(), 0U);
  EXPECT_EQ(rotation.open_at(), kStart);
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.endpoint(), 1U);
  EXPECT_GT(rotation.open_at(), kStart);
}

TEST(Rotation, TheConnectTimeoutGrowsEachRoundUpToALimit) {
  Rotation rotation(2, 0, kStart, 7);
  const milliseconds first = rotation.patience();
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.patience(), first);
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.patience(), 2 * first);
  for (int i = 0; i < 100; ++i) rotation.Failed(kStart);
  EXPECT_LE(rotation.patience(), milliseconds(1000));
  EXPECT_LE(rotation.open_at() - kStart, milliseconds(500));
}

TEST(Rotation, ASuccessForgetsWhatFailedBefore) {
  Rotation rotation(2, 0, kStart, 7);
  const milliseconds first = rotation.patience();
  for (int i = 0; i < 5; ++i) rotation.Failed(kStart);
  EXPECT_EQ(rotation.endpoint(), 1U);
  rotation.Succeeded();
  EXPECT_EQ(rotation.endpoint(), 1U);
  EXPECT_EQ(rotation.patience(), first);
  rotation.Failed(kStart);
  EXPECT_EQ(rotation.open_at(), kStart);
}

constexpr milliseconds kUsual(2000);
constexpr milliseconds kRaised(7500);

// Two of three members were silent, and the third responded at 8 s.
SilenceLimit AfterASlowResponse() {
  SilenceLimit limit(3, kUsual, kRaised);
  limit.Exceeded();
  limit.Exceeded();
  limit.Responded(kStart, After(8000));
  return limit;
}

TEST(SilenceLimit, RisesOnlyOnceMostMembersWereSilentInARow) {
  for (std::size_t endpoints = 1; endpoints <= 5; ++endpoints) {
    SilenceLimit limit(endpoints, kUsual, kRaised);
    for (int round = 0; round < 3; ++round) {
      limit.Responded(After(10'000 * round), After(10'000 * round + 5000));
      for (std::size_t i = 0; i < endpoints / 2; ++i) limit.Exceeded();
      EXPECT_EQ(limit.get(), kUsual) << endpoints;
    }
    limit.Exceeded();
    EXPECT_EQ(limit.get(), kRaised) << endpoints;
  }
}

TEST(SilenceLimit, StaysRaisedWhileResponsesComeInBursts) {
  for (const int gap : {1500, 4000}) {
    SilenceLimit limit = AfterASlowResponse();
    int now = 8000;
    for (int i = 1; i <= 100; ++i) {
      const int since = std::exchange(now, now + (i % 10 == 0 ? gap : 50));
      limit.Responded(After(since), After(now));
      limit.Await(After(now));
      ASSERT_EQ(limit.get(), kRaised) << now;
    }
  }
}

TEST(SilenceLimit, FallsOnceResponsesHaveBeenQuickForTheUsualLimit) {
  SilenceLimit limit = AfterASlowResponse();
  for (int now = 8100; now <= 11'000; now += 100) {
    limit.Responded(After(now - 100), After(now));
    limit.Await(After(now));
    ASSERT_EQ(limit.get(), now < 10'000 ? kRaised : kUsual) << now;
  }
}

TEST(SilenceLimit, FallsDuringAPauseOfTheCallerOnlyAfterAQuickResponse) {
  SilenceLimit still_slow = AfterASlowResponse();
  still_slow.Await(After(20'000));
  EXPECT_EQ(still_slow.get(), kRaised);

  SilenceLimit recovered = AfterASlowResponse();
  recovered.Await(After(9400));
  recovered.Responded(After(9400), After(9410));
  recovered.Await(After(10'800));
  EXPECT_EQ(recovered.get(), kUsual);
}

TEST(SilenceLimit, IsNeverBelowTheUsualOne) {
  SilenceLimit limit(1, kUsual, kUsual / 2);
  limit.Exceeded();
  EXPECT_EQ(limit.get(), kUsual);
}

}  // namespace
}  // namespace cairn::kv::client
