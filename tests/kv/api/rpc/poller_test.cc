#include "kv/api/rpc/poller.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/kv/scripted_group.h"

namespace cairn::kv::api {
namespace {

// How many requests came together, each time.
class BatchRecordingGroup final : public test::ScriptedGroup {
 public:
  void Submit(raft::Requests requests) override {
    sizes.push_back(requests.proposals.size() + requests.reads.size());
  }
  std::vector<std::size_t> sizes;
};

TEST(RaftBatcher, SubmitsRequestsTogether) {
  BatchRecordingGroup group;
  RaftBatcher requests(group);
  EXPECT_TRUE(requests.empty());
  requests.Propose({}, Payload::FromString("a"), [](const auto&) {});
  requests.ReadBarrier([](const auto&) {});
  EXPECT_FALSE(requests.empty());
  EXPECT_TRUE(group.sizes.empty());
  requests.Flush();
  EXPECT_TRUE(requests.empty());
  EXPECT_EQ(group.sizes, std::vector<std::size_t>{2});
}

TEST(RaftBatcher, FlushesAFullBatch) {
  BatchRecordingGroup group;
  RaftBatcher requests(group);
  for (std::size_t i = 0; i < RaftBatcher::kMaxBatchSize; ++i) requests.ReadBarrier([](const auto&) {});
  EXPECT_TRUE(requests.empty());
  EXPECT_EQ(group.sizes, std::vector<std::size_t>{RaftBatcher::kMaxBatchSize});
}

class RoundIntervalTest : public testing::Test {
 protected:
  // Returns the interval in microseconds after a period of 100 ms.
  std::int64_t After(int calls, std::size_t in_flight, int waited_ms) {
    for (int i = 0; i < calls; ++i) interval_.CountCall(in_flight);
    delay += std::chrono::milliseconds(waited_ms);
    interval_.Update(std::chrono::milliseconds(100));
    return interval_.get() / std::chrono::microseconds(1);
  }

  static inline std::chrono::nanoseconds delay{1};
  RoundInterval interval_{[] { return delay; }};
};

TEST_F(RoundIntervalTest, FollowsTheClientsCycleOnBusyCores) {
  EXPECT_EQ(After(5000, 100, 30), 0) << "the delay before the load says nothing";
  EXPECT_EQ(After(5000, 100, 30), 666);
  EXPECT_EQ(After(500, 100, 30), RoundInterval::kMax.count());
}

TEST_F(RoundIntervalTest, IsZeroWithIdleCoresOrFewClients) {
  After(5000, 100, 30);
  EXPECT_EQ(After(5000, 100, 1), 0);
  EXPECT_EQ(After(5000, 16, 30), 0);
  EXPECT_EQ(After(0, 0, 30), 0);
}

}  // namespace
}  // namespace cairn::kv::api
