#include "kv/api/port/net/batch_scheduling.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <thread>

namespace cairn::kv::api {
namespace {

// Long past, so that the other tests of this process see no load.
constexpr BatchScheduling::Clock::time_point kLoadBegan{std::chrono::seconds(1)};

TEST(BatchScheduling, FollowsTheRequestsInFlight) {
  if (::sched_getscheduler(0) != SCHED_OTHER) GTEST_SKIP() << "needs the default scheduling policy";
  std::jthread([] {
    BatchScheduling scheduling;
    const auto policy_with = [&](std::size_t requests, BatchScheduling::Clock::time_point now) {
      BatchScheduling::ReportInFlight(requests, now);
      scheduling.Update(now);
      return ::sched_getscheduler(0);
    };
    EXPECT_EQ(policy_with(BatchScheduling::kMinInFlight, kLoadBegan), SCHED_BATCH);
    std::jthread([] {
      BatchScheduling::ResetThread();
      EXPECT_EQ(::sched_getscheduler(0), SCHED_OTHER);
    }).join();
    EXPECT_EQ(policy_with(0, kLoadBegan + BatchScheduling::kLinger / 2), SCHED_BATCH);
    EXPECT_EQ(policy_with(BatchScheduling::kMinInFlight - 1, kLoadBegan + BatchScheduling::kLinger),
              SCHED_OTHER);
  }).join();
}

TEST(BatchScheduling, KeepsAPolicyThatTheOperatorChose) {
  std::jthread([] {
    const sched_param no_priority{};
    ASSERT_EQ(::sched_setscheduler(0, SCHED_IDLE, &no_priority), 0);
    BatchScheduling scheduling;
    BatchScheduling::ReportInFlight(BatchScheduling::kMinInFlight, kLoadBegan);
    scheduling.Update(kLoadBegan);
    EXPECT_EQ(::sched_getscheduler(0), SCHED_IDLE);
  }).join();
}

}  // namespace
}  // namespace cairn::kv::api
