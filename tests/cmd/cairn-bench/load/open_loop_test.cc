#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "tests/cmd/cairn-bench/load/single_member.h"

namespace cairn::bench {
namespace {

using std::chrono::milliseconds;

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
