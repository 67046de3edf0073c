#include "kv/client/rotation.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace cairn::kv::client
