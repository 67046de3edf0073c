#include "raft/replica/apply_backlog.h"

#include <gtest/gtest.h>

namespace cairn::raft {
namespace {

TEST(ApplyWindow, MatchesTheAppliersThroughput) {
  ApplyWindow window(15);
  const std::size_t unlimited = window.size();
  window.RecordLatency(60'000, 15);
  EXPECT_EQ(window.size(), unlimited);
  window.RecordLatency(10'000, 1000);  // Ten in a tick.
  EXPECT_EQ(window.size(), 150U);
  window.RecordLatency(150, 15);
  EXPECT_EQ(window.size(), 150U);
}

TEST(ApplyWindow, GrowsAgainAfterASlowRequest) {
  ApplyWindow window(15);
  window.RecordLatency(1, 6000);
  EXPECT_EQ(window.size(), 1U) << "or nothing would ever be applied again";
  for (int i = 0; i < 10; ++i) window.RecordLatency(1, 0);
  EXPECT_EQ(window.size(), 1024U);
}

}  // namespace
}  // namespace cairn::raft
