#include "kv/feature/diagnosis/checks/history.h"

#include <gtest/gtest.h>

namespace cairn::kv::diagnosis {
namespace {

// One entry per second; five elections and five slow writes in second 10.
cairn::v1::MemberDetails DetailsAfter(std::uint64_t seconds) {
  CounterHistory history;
  CounterSample sample;
  for (std::uint64_t second = 1; second <= seconds; ++second) {
    sample.time += std::chrono::seconds(1);
    sample.commit = second;
    sample.slow_log_writes = second < 10 ? 0 : 5;
    sample.leaders_seen = second < 10 ? 1 : 6;
    history.Add(sample);
  }
  cairn::v1::MemberDetails details;
  history.Describe(sample, details);
  return details;
}

TEST(History, AStartIsNeitherChurnNorLag) {
  EXPECT_EQ(DetailsAfter(0).leader_changes(), 0U);
  EXPECT_EQ(DetailsAfter(5).leader_changes(), 0U);
  EXPECT_EQ(DetailsAfter(5).earlier_commit(), 0U);
}

TEST(History, ForgetsEachEventAfterItsWindow) {
  EXPECT_EQ(DetailsAfter(69).slow_log_writes(), 5U);
  EXPECT_EQ(DetailsAfter(70).slow_log_writes(), 0U);
  EXPECT_EQ(DetailsAfter(609).leader_changes(), 5U);
  EXPECT_EQ(DetailsAfter(610).leader_changes(), 0U);
  EXPECT_EQ(DetailsAfter(2000).leader_changes(), 0U);
  EXPECT_EQ(DetailsAfter(2000).earlier_commit(), 1995U);
  EXPECT_EQ(DetailsAfter(2000).intervals_size(), 121);
}

}  // namespace
}  // namespace cairn::kv::diagnosis
