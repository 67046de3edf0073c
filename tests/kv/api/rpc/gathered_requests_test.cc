#include "kv/api/rpc/gathered_requests.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/kv/scripted_group.h"

namespace cairn::kv::api {
namespace {

// How many requests came together, each time.
class Deliveries final : public test::ScriptedGroup {
 public:
  void Submit(raft::Requests requests) override {
    sizes.push_back(requests.proposals.size() + requests.reads.size());
  }
  std::vector<std::size_t> sizes;
};

TEST(GatheredRequests, GoTogether) {
  Deliveries group;
  GatheredRequests requests(group);
  EXPECT_TRUE(requests.empty());
  requests.Propose(Payload::FromString("a"), [](const auto&) {});
  requests.ReadBarrier([](const auto&) {});
  EXPECT_FALSE(requests.empty());
  EXPECT_TRUE(group.sizes.empty());
  requests.HandOver();
  EXPECT_TRUE(requests.empty());
  EXPECT_EQ(group.sizes, std::vector<std::size_t>{2});
}

TEST(GatheredRequests, ThatAreManyWaitForNobody) {
  Deliveries group;
  GatheredRequests requests(group);
  for (std::size_t i = 0; i < GatheredRequests::kMost; ++i) requests.ReadBarrier([](const auto&) {});
  EXPECT_TRUE(requests.empty());
  EXPECT_EQ(group.sizes, std::vector<std::size_t>{GatheredRequests::kMost});
}

}  // namespace
}  // namespace cairn::kv::api
