#include "jepsen/run/server_sizes.h"

#include <gtest/gtest.h>

#include <set>

namespace cairn::jepsen {
namespace {

TEST(ServerSizes, EveryNumberOfCoresIsDrawn) {
  std::set<std::string> drawn;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    drawn.insert(DrawServerSizes(seed).flags.back());
  }
  EXPECT_EQ(drawn.size(), 16U);
  EXPECT_TRUE(drawn.contains("--cores=1"));
  EXPECT_TRUE(drawn.contains("--cores=16"));
}

}  // namespace

}  // namespace cairn::jepsen
