#include "cmd/cairn-bench/operation/kinds.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

#include "cmd/cairn-bench/load/measure.h"
#include "tests/cmd/cairn-bench/load/single_member.h"
#include "tests/eventually.h"

namespace cairn::bench {
namespace {

class KindsTest : public testing::SingleMemberTest, public ::testing::WithParamInterface<OperationKind> {
 protected:
  KindsTest() {
    options_.operation = GetParam().name;
    options_.key_size = 2;
    options_.key_space = 10;
    options_.range_size = 5;
    for (int key = 0; key < 10; ++key) node_.Put("0" + std::to_string(key), "value");
  }

  // Until there is one.
  static void WaitFor(const std::atomic<std::int64_t>& requests) {
    EXPECT_TRUE(Eventually([&requests] { return requests > 0; }));
  }
};

TEST_P(KindsTest, RunsInAClosedLoop) {
  options_.clients = 3;
  Begin(/*total=*/50);
  loop_->Run();
  EXPECT_EQ(total().latencies.count(), 50);
  EXPECT_EQ(total().errors, 0);
  EXPECT_EQ(loop_->stats().not_found(), 0);
}

// With a rate, requests start and complete on different threads.
TEST_P(KindsTest, RunsAtAFixedRate) {
  options_.clients = 3;
  options_.rate = 5000;
  Begin(/*total=*/500);
  loop_->Run();
  EXPECT_EQ(total().latencies.count(), 500);
  EXPECT_EQ(total().errors, 0);
}

// One that is open already has no deadline.
TEST_P(KindsTest, TimesOutOnSlowResponse) {
  options_.timeout = std::chrono::milliseconds(200);
  Begin();
  std::thread thread([this] { loop_->Run(); });
  WaitFor(phase_.succeeded);
  node_.Freeze(0);
  WaitFor(phase_.failed);
  phase_.Stop();
  thread.join();
  EXPECT_GE(total().errors, 1);
}

// A stream breaks with its first error, so the next request needs another.
TEST_P(KindsTest, WorksAgainAfterErrors) {
  node_.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "no leader"});
  Begin();
  std::thread thread([this] { loop_->Run(); });
  WaitForCalls(2);
  node_.FailWith(0, grpc::Status::OK);
  WaitFor(phase_.succeeded);
  phase_.Stop();
  thread.join();
  EXPECT_GE(total().errors, 1);
  EXPECT_GE(total().latencies.count(), 1);
  EXPECT_EQ(error_texts().at("no leader"), total().errors);
}

// Else a client would take the event of another one's put for that of its own.
TEST(Watch, EachClientOfEachThreadHasAKeyOfItsOwn) {
  kv::client::testing::FakeCluster cluster(1);
  // No response until every client has begun, or one thread could use up the total.
  cluster.Freeze(0);
  const std::jthread thaw([&cluster] {
    EXPECT_TRUE(Eventually([&cluster] { return cluster.calls(0) >= 4; }));
    cluster.Thaw(0);
  });
  ProgressLine progress("");
  const auto measurement = Measure({.operation = "watch",
                                    .endpoints = cluster.endpoints(),
                                    .clients = 4,
                                    .channels = 2,
                                    .threads = 2,
                                    .total = 40,
                                    .warm_up = {}},
                                   progress);
  ASSERT_TRUE(measurement.ok()) << measurement.status();
  EXPECT_EQ(cluster.KeysFrom("watched/").size(), 4U);
}

// The Kubernetes mix needs a real store: tests/integration/applications/bench_kubernetes_test.py.
std::vector<OperationKind> SimpleKinds() {
  std::vector<OperationKind> kinds(OperationKinds().begin(), OperationKinds().end());
  std::erase_if(kinds, [](const OperationKind& kind) { return kind.name == "kubernetes"; });
  return kinds;
}

INSTANTIATE_TEST_SUITE_P(All, KindsTest, ::testing::ValuesIn(SimpleKinds()), [](const auto& info) {
  std::string name(info.param.name);
  std::erase(name, '-');
  return name;
});

}  // namespace
}  // namespace cairn::bench
