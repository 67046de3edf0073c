// Tests cmd/monotonic_waits.cc. This program replaces the C library's wall clock with one that it can set.
#include <absl/synchronization/notification.h>
#include <absl/time/clock.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <thread>

namespace {
std::atomic<int> offset_seconds = 0;
}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  if (clock == CLOCK_REALTIME) time->tv_sec += offset_seconds.load();
  return result;
}

extern "C" int gettimeofday(timeval* time, void* /*zone*/) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  *time = {.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return 0;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace cairn {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

class MonotonicWaits : public testing::TestWithParam<int> {
 protected:
  ~MonotonicWaits() override { offset_seconds = 0; }
};

// A wait that is an hour too long ends with the test's timeout.
TEST_P(MonotonicWaits, AWaitRightAfterAStepLastsItsTimeout) {
  // After a steady period, absl::Now() extrapolates and misses the step.
  for (const auto end = steady_clock::now() + milliseconds(1200); steady_clock::now() < end;) {
    absl::Now();
    std::this_thread::sleep_for(milliseconds(10));
  }
  offset_seconds = GetParam();
  const auto began = steady_clock::now();
  EXPECT_FALSE(absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(100)));
  EXPECT_GE(steady_clock::now() - began, milliseconds(99));
}

TEST_P(MonotonicWaits, AWaitEndsWithItsNotification) {
  offset_seconds = GetParam();
  for (int i = 0; i < 200; ++i) {
    absl::Notification notification;
    const std::jthread notifier([&] { notification.Notify(); });
    ASSERT_TRUE(notification.WaitForNotificationWithTimeout(absl::Minutes(30)));
  }
}

INSTANTIATE_TEST_SUITE_P(Steps, MonotonicWaits, testing::Values(-3600, 3600));

}  // namespace
}  // namespace cairn
