#include "raft/replica/runtime/inline_executor.h"

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "raft/replica/runtime/inbox.h"

namespace cairn::raft {
namespace {

using Clock = std::chrono::steady_clock;

struct TestRunner final : TurnRunner {
  void MaybeTakeTurn() override {
    ++taken;
    if (turn) turn();
  }
  std::atomic<int> taken = 0;
  std::function<void()> turn;
};

TEST(InlineExecutor, RunsOneTurnForAllScheduledWorkAtTheLatestOnDestruction) {
  TestRunner turns;
  EXPECT_FALSE(InlineExecutor::TrySchedule(turns));
  {
    InlineExecutor executor;
    EXPECT_TRUE(InlineExecutor::TrySchedule(turns));
    EXPECT_TRUE(InlineExecutor::TrySchedule(turns));
    executor.TakeTurn();
    executor.TakeTurn();
    EXPECT_EQ(turns.taken, 1);
    EXPECT_TRUE(InlineExecutor::TrySchedule(turns));
  }
  EXPECT_EQ(turns.taken, 2);
}

TEST(InlineExecutor, SchedulesNoSecondRunnerAndNothingDuringATurn) {
  TestRunner first;
  TestRunner second;
  first.turn = [&second] { EXPECT_FALSE(InlineExecutor::TrySchedule(second)); };
  InlineExecutor executor;
  EXPECT_TRUE(InlineExecutor::TrySchedule(first));
  EXPECT_FALSE(InlineExecutor::TrySchedule(second));
}

// An inbox with its consumer, whose ticks are the parameter apart. With an hour, a lost wake-up shows.
class InlineExecutorAtInbox : public testing::TestWithParam<Clock::duration> {
 protected:
  static constexpr std::size_t kProducers = 3;
  static constexpr std::uint64_t kEach = 2000;

  InlineExecutorAtInbox() {
    turns_.turn = [this] {
      const std::optional<Inbox::Batch> batch = inbox_.MaybeBeginTurn();
      if (!batch) return;
      Turn(*batch);
      inbox_.EndTurn();
    };
  }

  void Turn(const Inbox::Batch& batch) {
    EXPECT_EQ(++in_turn_, 1);
    std::this_thread::yield();
    for (const Event& event : batch.events) {
      const auto* applied = std::get_if<event::Applied>(&event);
      if (applied == nullptr) continue;
      ++all_;
      const absl::MutexLock lock(&mu_);
      ++delivered_[applied->index.value()];
    }
    --in_turn_;
  }

  // Each event only when the one before it was delivered.
  void Produce(std::size_t producer) {
    for (std::uint64_t sent = 0; sent < kEach; ++sent) {
      {
        std::optional<InlineExecutor> executor;
        if (sent % 4 != 0) executor.emplace();
        inbox_.Add(event::Applied{.index = Index{producer}});
      }
      const auto delivered = [&] { return delivered_[producer] > sent; };
      const absl::MutexLock lock(&mu_, absl::Condition(&delivered));
    }
  }

  TestRunner turns_;
  Inbox inbox_{{}, &turns_};
  std::atomic<int> in_turn_ = 0;
  absl::Mutex mu_;
  std::array<std::uint64_t, kProducers> delivered_ = {};  // Under mu_.
  std::uint64_t all_ = 0;  // Only the executing thread accesses it; the thread sanitizer checks that.
};

TEST_P(InlineExecutorAtInbox, TurnsAreExclusiveAndLoseNoInput) {
  std::atomic<bool> over = false;
  std::thread consumer([&] {
    while (!over) Turn(inbox_.Take(Clock::now() + GetParam()));
  });
  {
    std::vector<std::jthread> producers;
    for (std::size_t i = 0; i < kProducers; ++i) producers.emplace_back([this, i] { Produce(i); });
  }
  over = true;
  inbox_.Add(event::PeersChanged{});
  consumer.join();
  EXPECT_EQ(all_, kProducers * kEach);
}

INSTANTIATE_TEST_SUITE_P(Ticks, InlineExecutorAtInbox,
                         testing::Values(std::chrono::microseconds(20), std::chrono::hours(1)),
                         [](const auto& info) { return info.index == 0 ? "Often" : "Never"; });

}  // namespace
}  // namespace cairn::raft
