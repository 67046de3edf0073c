#include "raft/replica/fairness/flow.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::raft {
namespace {

class QuietFlowsTest : public testing::Test {
 protected:
  // In each period, connection i writes keys[i] keys. Connection 0 is the server.
  void Load(int periods, const std::vector<std::size_t>& keys) {
    for (int period = 0; period < periods; ++period) {
      for (std::uint32_t i = 0; i < keys.size(); ++i) {
        if (keys[i] > 0) flows_.Record({.connection = i}, CostOf(0, keys[i]));
      }
      flows_.Advance(MonotonicTime{now_ += QuietFlows::kPeriodMs});
    }
  }

  QuietFlows flows_;
  std::uint64_t now_ = 0;
};

TEST_F(QuietFlowsTest, NeitherSimilarConnectionsNorTheServerAreQuiet) {
  Load(3, {1, 1000, 300, 500});
  EXPECT_FALSE(flows_.any());
}

TEST_F(QuietFlowsTest, AFlowIsQuietUntilItStopsOrFloods) {
  for (const std::size_t later : {0U, 1000U}) {
    Load(1, {0, 1000, 10});
    EXPECT_TRUE(flows_.any());
    EXPECT_TRUE(flows_.Contains({.connection = 2}));
    EXPECT_FALSE(flows_.Contains({.connection = 1}));
    Load(5, {0, 1000, later});
    EXPECT_FALSE(flows_.any());
  }
}

TEST_F(QuietFlowsTest, AFlowBeyondTheBoundIsNotQuiet) {
  Load(1, std::vector<std::size_t>(QuietFlows::kMaxFlows, 1000));
  flows_.Record({.connection = 99'999}, 1);
  EXPECT_FALSE(flows_.Contains({.connection = 99'999}));
}

}  // namespace
}  // namespace cairn::raft
