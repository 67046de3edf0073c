#include "kv/api/async/task.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

namespace cairn::kv::api {
namespace {

struct TaskOwner {
  FrameStack& frames() { return stack; }

  FrameStack stack;
  std::coroutine_handle<> suspended;
  absl::Status outcome;
  int continued = 0;
  std::shared_ptr<int> token = std::make_shared<int>();  // Each running frame holds a copy.
};

struct SuspendTask : std::suspend_always {
  void await_suspend(std::coroutine_handle<> handle) const { owner->suspended = handle; }
  TaskOwner* owner;
};

Task FinishedTask(TaskOwner& owner) { return owner.outcome; }

Task NestedTasks(TaskOwner& owner, int depth) {
  const std::shared_ptr<int> token(owner.token, owner.token.get());
  if (depth == 0) {
    const SuspendTask suspend{{}, &owner};
    co_await suspend;
    co_return co_await FinishedTask(owner);
  }
  CAIRN_CO_RETURN_IF_ERROR(co_await NestedTasks(owner, depth - 1));
  ++owner.continued;
  co_return absl::OkStatus();
}

TEST(Task, ResumesItsParentsAndFreesFramesInTheStackAndOnTheHeap) {
  for (const int depth : {1, 50}) {
    TaskOwner owner;
    {
      Task task = NestedTasks(owner, depth);
      EXPECT_EQ(owner.token.use_count(), 1) << "ran before Start()";
      task.Start();
      ASSERT_FALSE(task.done());
      EXPECT_EQ(owner.token.use_count(), depth + 2);
      EXPECT_GT(owner.stack.used(), 0U);
      owner.suspended.resume();
      EXPECT_TRUE(task.done());
      EXPECT_EQ(owner.continued, depth);
      EXPECT_EQ(owner.token.use_count(), 1);
    }
    EXPECT_EQ(owner.stack.used(), 0U);
  }
}

TEST(Task, AnErrorSkipsTheRestOfEveryParent) {
  TaskOwner owner;
  owner.outcome = absl::NotFoundError("no such key");
  Task task = NestedTasks(owner, 2);
  task.Start();
  owner.suspended.resume();
  ASSERT_TRUE(task.done());
  EXPECT_EQ(task.await_resume(), owner.outcome);
  EXPECT_EQ(owner.continued, 0);
  EXPECT_EQ(owner.token.use_count(), 1);
}

TEST(FrameStack, AlignsAndReusesFramesAndOverflowsToTheHeap) {
  FrameStack stack;
  void* const first = stack.Allocate(1);
  const std::size_t used = stack.used();
  void* const large = stack.Allocate(FrameStack::kBytes);
  std::fill_n(static_cast<char*>(large), FrameStack::kBytes, 'x');
  EXPECT_EQ(stack.used(), used);
  void* const second = stack.Allocate(1);
  for (void* const frame : {second, large, first}) {
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(frame) % alignof(std::max_align_t), 0U);
    FrameStack::Free(frame);
  }
  EXPECT_EQ(stack.Allocate(1), first);
}

}  // namespace
}  // namespace cairn::kv::api
