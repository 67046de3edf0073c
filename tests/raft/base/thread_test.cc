#include "raft/thread/thread.h"

#include <gtest/gtest.h>

#include <array>
#include <future>
#include <string>

namespace cairn {
namespace {

std::string NameOfThisThread() {
  std::array<char, 16> name{};
  pthread_getname_np(pthread_self(), name.data(), name.size());
  return name.data();
}

Thread StartSleeper(bool& interrupted) {
  return {"sleeper", [&interrupted](const std::stop_token& stop) {
            interrupted = !SleepUnlessStopped(stop, std::chrono::hours(1));
          }};
}

TEST(Thread, BodyAndItsTemporaryThreadsHaveTheName) {
  std::string own;
  std::string inherited;
  Thread("fifteen-letters", [&] {
    own = NameOfThisThread();
    Thread(Thread::kInheritedName, [&] { inherited = NameOfThisThread(); }).Stop();
  }).Stop();
  EXPECT_EQ(own, "fifteen-letters");
  EXPECT_EQ(inherited, own);
}

TEST(Thread, StopEndsASleepAndMayBeRepeated) {
  bool interrupted = false;
  Thread thread = StartSleeper(interrupted);
  EXPECT_TRUE(thread.started());
  thread.Stop();
  EXPECT_TRUE(interrupted);
  thread.Stop();
  EXPECT_FALSE(thread.started());
}

TEST(Thread, AssignmentAndDestructionStop) {
  bool first = false;
  bool second = false;
  {
    Thread thread = StartSleeper(first);
    thread = StartSleeper(second);
    EXPECT_TRUE(first);
  }
  EXPECT_TRUE(second);
}

TEST(Thread, RequestStopAndDetachDoNotWait) {
  std::promise<void> release;
  std::promise<bool> report;
  std::future<bool> saw_stop = report.get_future();
  Thread thread("blocked", [released = release.get_future(),
                            result = std::move(report)](const std::stop_token& stop) mutable {
    released.wait();
    result.set_value(stop.stop_requested());
  });
  thread.RequestStop();
  thread.Detach();
  EXPECT_FALSE(thread.started());
  release.set_value();
  EXPECT_TRUE(saw_stop.get());
}

TEST(Thread, SleepWithoutAStopLastsItsTime) {
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(SleepUnlessStopped(std::stop_token(), std::chrono::milliseconds(5)));
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(5));
}

}  // namespace
}  // namespace cairn
