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

}  // namespace
}  // namespace cairn::kv::api
