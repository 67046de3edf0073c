#include "kv/api/port/net/event_loop.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

TEST(EventLoop, RunsJobsInOrderAndInBoundedBatches) {
  EventLoop loop;
  int done = 0;
  for (int i = 0; i < 10'000; ++i) loop.Post([&done, i] { EXPECT_EQ(done++, i); });
  EXPECT_TRUE(loop.RunReady());
  EXPECT_LT(done, 10'000);
  while (loop.RunReady()) {
  }
  EXPECT_EQ(done, 10'000);
}

TEST(EventLoop, ClosedInboxDropsItsJobs) {
  EventLoop loop;
  loop.inbox()->Push([] { ADD_FAILURE(); });
  loop.inbox()->Close();
  loop.RunReady();
  const std::shared_ptr<EventLoop::Inbox> without_loop = EventLoop().inbox();
  without_loop->Push([] { ADD_FAILURE(); });
}

TEST(EventLoop, ChecksRepeatAlsoAfterAllWereRemoved) {
  EventLoop loop;
  loop.RemoveCheck(loop.AddCheck([] { ADD_FAILURE(); }));
  loop.RunOne();
  int runs = 0;
  loop.AddCheck([&runs] { ++runs; });
  const auto deadline = EventLoop::Clock::now() + std::chrono::minutes(1);
  while (loop.RunOneUntil(deadline) && runs < 2) {
  }
  EXPECT_EQ(runs, 2);
}

}  // namespace
}  // namespace cairn::kv::api
