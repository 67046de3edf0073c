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

class OpenLoopTest : public testing::SingleMemberTest {};

// Forty requests are due in the first 200 ms, in which the member does not respond. The client can send only
// one of them, yet half of them have waited for 100 ms or more, however fast the rest goes.
TEST_F(OpenLoopTest, AvoidsCoordinatedOmission) {
  options_.rate = 200;
  node_.Freeze(0);
  Begin(/*total=*/40);
  const Clock::time_point began = Clock::now();
  std::thread thread([this] { loop_->Run(); });
  std::this_thread::sleep_until(began + milliseconds(200));  // The stall itself.
  EXPECT_LE(node_.calls(0), 1);
  node_.Thaw(0);
  thread.join();
  EXPECT_EQ(total().latencies.count(), 40);
  EXPECT_GE(total().latencies.Percentile(0.5), 100'000'000);
}

// The queue is bounded by time: what a client cannot begin within its timeout fails.
TEST_F(OpenLoopTest, RequestsThatWaitTooLongFail) {
  options_.rate = 1000;
  options_.timeout = milliseconds(30);
  node_.Freeze(0);
  Begin(/*total=*/100);
  loop_->Run();
  EXPECT_EQ(total().errors, 100);
  EXPECT_GE(loop_->stats().unsent(), 20);
  EXPECT_EQ(error_texts().at("not sent within its timeout: all clients were waiting"),
            loop_->stats().unsent());
}

// Else the longest latencies of a run would be missing, and the later the stall the more of them.
TEST_F(OpenLoopTest, SendsRequestsDueBeforeTheEnd) {
  options_.rate = 200;
  node_.Freeze(0);
  Begin();
  const Clock::time_point began = Clock::now();
  std::thread thread([this] { loop_->Run(); });
  std::this_thread::sleep_until(began + milliseconds(200));  // The stall itself.
  phase_.Stop();
  node_.Thaw(0);
  thread.join();
  EXPECT_GE(total().latencies.count(), 40);
  EXPECT_EQ(loop_->stats().late(), total().latencies.count());
  EXPECT_EQ(total().errors, 0);
}

// No request begins before it is due, so the last of 50 ends after 49 intervals.
TEST_F(OpenLoopTest, IsNotFasterThanItsRate) {
  options_.rate = 1000;
  options_.clients = 4;
  const Clock::time_point began = Clock::now();
  Begin(/*total=*/50);
  loop_->Run();
  EXPECT_GE(Clock::now() - began, milliseconds(49));
  EXPECT_EQ(total().latencies.count(), 50);
}

}  // namespace
}  // namespace cairn::bench
