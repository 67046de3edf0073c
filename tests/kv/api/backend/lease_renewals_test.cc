#include "kv/api/backend/lease_renewals.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace cairn::kv::api {
namespace {

TEST(ClockFreshness, OnlyAnEntrySinceARecentReadCounts) {
  ClockFreshness freshness(std::chrono::milliseconds(150));
  const auto is_fresh = [&](int at, std::uint64_t applied) {
    return freshness.IsFresh(std::chrono::steady_clock::time_point(std::chrono::milliseconds(at)),
                             raft::Index{applied});
  };
  EXPECT_FALSE(is_fresh(1000, 7));
  EXPECT_FALSE(is_fresh(1050, 7));
  EXPECT_TRUE(is_fresh(1100, 8));
  EXPECT_FALSE(is_fresh(1300, 9));  // That entry may be older than the limit.
}

}  // namespace
}  // namespace cairn::kv::api
