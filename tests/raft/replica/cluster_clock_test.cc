#include "raft/replica/cluster_clock.h"

#include <gtest/gtest.h>

namespace cairn::raft {
namespace {

TEST(ClusterClock, ContinuesClusterTimeAtTheLocalRate) {
  ClusterClock clock(300);
  clock.Applied(ClusterTime{5000});
  clock.StartLeading(ClusterTime{5000}, MonotonicTime{70});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{70}), ClusterTime{5000});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{170}), ClusterTime{5100});
}

TEST(ClusterClock, IsAtMostOneElectionTimeoutAheadOfWhatIsAppliedAndDoesNotMakeUpForIt) {
  ClusterClock clock(300);
  clock.StartLeading(ClusterTime{}, MonotonicTime{0});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{10'000}), ClusterTime{300});
  clock.Applied(ClusterTime{300});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{10'050}), ClusterTime{350});
}

TEST(ClusterClock, NeverFalls) {
  ClusterClock clock(300);
  clock.StartLeading(ClusterTime{9000}, MonotonicTime{1000});  // The log ends at 9000; applied is less.
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{1010}), ClusterTime{9000});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{500}), ClusterTime{9000});
  clock.Applied(ClusterTime{12'000});
  clock.StartLeading(ClusterTime{100}, MonotonicTime{2000});
  EXPECT_GE(clock.TimeForProposal(MonotonicTime{2000}), ClusterTime{12'000});
}

TEST(ClusterClock, IdleTimeCountsButAPauseDoesNotAndTheNextTermStartsAfresh) {
  ClusterClock clock(300);
  clock.StartLeading(ClusterTime{}, MonotonicTime{0});
  for (std::uint64_t now = 100; now <= 4000; now += 100) clock.Run(MonotonicTime{now});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{4050}), ClusterTime{4050});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{60'000}), ClusterTime{4300});
  clock.StartLeading(ClusterTime{}, MonotonicTime{60'000});
  EXPECT_EQ(clock.TimeForProposal(MonotonicTime{70'000}), ClusterTime{300});
}

}  // namespace
}  // namespace cairn::raft
