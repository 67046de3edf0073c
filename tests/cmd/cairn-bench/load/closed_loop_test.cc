#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "tests/cmd/cairn-bench/load/single_member.h"
#include "tests/eventually.h"

namespace cairn::bench {
namespace {

using std::chrono::milliseconds;

class ClosedLoopTest : public testing::SingleMemberTest {};

TEST_F(ClosedLoopTest, SendsNextRequestAfterEachResponse) {
  RunUntil(1000);
  EXPECT_EQ(total().errors, 0);
  EXPECT_GE(total().latencies.count(), 1000);
}

TEST_F(ClosedLoopTest, EndsByItselfAfterItsTotal) {
  options_.clients = 7;
  Begin(/*total=*/100);
  loop_->Run();
  EXPECT_EQ(total().latencies.count(), 100);
  EXPECT_EQ(node_.calls(0), 100);
}

// It is no part of the rate: one slow request at the end would make the server look slow all the time.
TEST_F(ClosedLoopTest, AResponseAfterTheEndIsLate) {
  node_.Freeze(0);
  Begin();
  std::thread thread([this] { loop_->Run(); });
  WaitForCalls(1);
  phase_.Stop();
  node_.Thaw(0);
  thread.join();
  EXPECT_EQ(total().latencies.count(), 1);
  EXPECT_EQ(loop_->stats().late(), 1);
}

// Six errors have five pauses between them: 10, 20, 40, 80 and 160 ms, each shorter by a quarter at most.
// However slow the machine is, they cannot have taken less.
TEST_F(ClosedLoopTest, BacksOffExponentiallyAfterErrors) {
  node_.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "no leader"});
  const Clock::time_point began = Clock::now();
  RunUntil(6);
  EXPECT_GE(Clock::now() - began, milliseconds(310 * 3 / 4));
  EXPECT_EQ(total().errors, node_.calls(0));
  EXPECT_EQ(error_texts().at("no leader"), total().errors);
  EXPECT_EQ(total().latencies.count(), 0);
}

TEST_F(ClosedLoopTest, ResumesAfterErrors) {
  node_.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "no leader"});
  std::thread healer([this] {
    EXPECT_TRUE(Eventually([this] { return node_.calls(0) >= 2; }));
    node_.FailWith(0, grpc::Status::OK);
  });
  RunUntil(500);
  healer.join();
  EXPECT_GE(total().errors, 1);
  EXPECT_GT(total().latencies.count(), total().errors);
}

}  // namespace
}  // namespace cairn::bench
