#include "kv/api/async/worker.h"

#include <absl/synchronization/barrier.h>
#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cairn::kv::api {
namespace {

TEST(Worker, OneThreadRunsAllJobsInOrder) {
  std::vector<int> ran;
  {
    BlockingPool worker(100);
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(worker.Run([&ran, i] { ran.push_back(i); }));
  }
  ASSERT_EQ(ran.size(), 100U);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(ran[static_cast<std::size_t>(i)], i);
}

TEST(Worker, SeveralThreadsRunJobsConcurrently) {
  BlockingPool worker(3, 3);
  auto* barrier = new absl::Barrier(3);  // Opens only when all three have arrived.
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(worker.Run([barrier] {
      if (barrier->Block()) delete barrier;
    }));
  }
}

TEST(Worker, RejectsJobsWhenTheQueueIsFull) {
  absl::Notification began;
  absl::Notification end;
  BlockingPool worker(1);
  ASSERT_TRUE(worker.Run([&] {
    began.Notify();
    end.WaitForNotification();
  }));
  began.WaitForNotification();
  EXPECT_TRUE(worker.Run([] {}));
  EXPECT_FALSE(worker.Run([] {}));
  end.Notify();
}

TEST(Worker, AJobPassesTheBacklogOfAnotherFlow) {
  std::string order;
  absl::Notification queued;
  {
    BlockingPool worker(100);
    worker.Run([&] { queued.WaitForNotification(); }, {.connection = 1});
    for (int i = 0; i < 3; ++i) worker.Run([&] { order += 'a'; }, {.connection = 1});
    worker.Run([&] { order += 'b'; }, {.connection = 2});
    queued.Notify();
  }
  EXPECT_EQ(order, "baaa");
}

}  // namespace
}  // namespace cairn::kv::api
