#include "cmd/cairnd/stop_signal.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <thread>

namespace cairn::kv::node {
namespace {

using std::chrono::milliseconds;
using ::testing::ExitedWithCode;

// In a process of their own each: signals and their handlers are the process's.

TEST(StopSignalDeathTest, TheFirstSignalWakesWaitWithoutExiting) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        (*stop)->CatchNext();
        const bool early = (*stop)->Wait(milliseconds(0));
        kill(getpid(), SIGTERM);
        const bool came = (*stop)->Wait(milliseconds(10000));
        (*stop)->ExitOnSecond();
        std::_Exit(!early && came ? 0 : 3);
      },
      ExitedWithCode(0), "");
}

// A node that recovers has nothing to stop in order, and may take minutes.
TEST(StopSignalDeathTest, BeforeAnythingIsCaughtASignalEndsTheProcess) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        kill(getpid(), SIGTERM);
        std::_Exit(3);  // Not reached: the signal is delivered before kill() returns.
      },
      ExitedWithCode(0), "");
}

// The threads of a node are made before signals are caught. ThreadSanitizer delivers a signal only in a call
// that it intercepts, such as a sleep, and never in std::atomic::wait().
TEST(StopSignalDeathTest, ASignalOnAnEarlierThreadDoesNotExit) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        std::atomic<bool> over{false};
        std::thread earlier([&over] {
          while (!over) std::this_thread::sleep_for(milliseconds(1));
        });
        (*stop)->CatchNext();
        pthread_kill(earlier.native_handle(), SIGTERM);
        const bool came = (*stop)->Wait(milliseconds(10000));
        over = true;
        earlier.join();
        std::_Exit(came ? 0 : 3);
      },
      ExitedWithCode(0), "");
}

TEST(StopSignalDeathTest, TheSecondSignalEndsTheProcessAtOnce) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        (*stop)->CatchNext();
        kill(getpid(), SIGINT);
        (*stop)->Wait(milliseconds(10000));
        (*stop)->ExitOnSecond();
        kill(getpid(), SIGTERM);
        std::_Exit(3);  // Not reached: the signal is delivered before kill() returns.
      },
      ExitedWithCode(1), "");
}

TEST(StopSignalDeathTest, TheFirstSignalDoesNotAbortAStopThatTheMemberBegan) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        (*stop)->CatchNext();
        (*stop)->ExitOnSecond();
        kill(getpid(), SIGTERM);
        std::_Exit(3);
      },
      ExitedWithCode(3), "");
}

TEST(StopSignalDeathTest, AfterDestructionTheFirstSignalEndsTheProcess) {
  EXPECT_EXIT(
      {
        StopSignal::Create()->reset();
        kill(getpid(), SIGTERM);
        std::_Exit(3);
      },
      ExitedWithCode(1), "");
}

TEST(StopSignalDeathTest, RaiseIsLikeASignal) {
  EXPECT_EXIT(
      {
        const auto stop = StopSignal::Create();
        (*stop)->Raise();
        std::_Exit((*stop)->Wait(milliseconds(0)) ? 0 : 3);
      },
      ExitedWithCode(0), "");
}

}  // namespace
}  // namespace cairn::kv::node
