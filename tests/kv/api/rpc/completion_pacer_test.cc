#include "kv/api/rpc/completion_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace cairn::kv::api {
namespace {

struct RecordedCompletion final : Completion {
  void OnCompletion() override { ++deliveries; }
  int deliveries = 0;
};

TEST(CompletionPacer, DeliversInOrderOneBatchAtATime) {
  std::vector<RecordedCompletion> letters(2 * CompletionPacer::kBatchSize + 1);
  const auto delivered = [&] {
    const auto once = [](const RecordedCompletion& letter) { return letter.deliveries == 1; };
    return static_cast<std::size_t>(std::ranges::find_if_not(letters, once) - letters.begin());
  };
  CompletionPacer completion(nullptr, [] { return CompletionPacer::Clock::time_point(); });
  for (RecordedCompletion& letter : letters) completion.Deliver({}, letter);
  EXPECT_EQ(delivered(), CompletionPacer::kBatchSize);
  completion.BeginBatch();
  EXPECT_EQ(delivered(), 2 * CompletionPacer::kBatchSize);
  EXPECT_FALSE(completion.empty());
  completion.BeginBatch();
  EXPECT_EQ(delivered(), letters.size());
  EXPECT_TRUE(completion.empty());
}

struct SlowCompletion final : Completion {
  void OnCompletion() override {
    now += CompletionPacer::kBatchTime;
    ++deliveries;
  }
  static inline CompletionPacer::Clock::time_point now;
  int deliveries = 0;
};

TEST(CompletionPacer, SlowWorkEndsABatchAndOtherFlowsPassIt) {
  CompletionPacer pacer(nullptr, [] { return SlowCompletion::now; });
  SlowCompletion slow;
  RecordedCompletion fast;
  for (int i = 0; i < 10; ++i) pacer.Deliver({.connection = 1}, slow);
  for (int i = 0; i < 10; ++i) pacer.Deliver({.connection = 2}, fast);
  EXPECT_EQ(slow.deliveries, 1);
  pacer.BeginBatch();
  EXPECT_EQ(fast.deliveries, 10);
  EXPECT_EQ(slow.deliveries, 2);
}

TEST(CompletionPacer, QuietFlowsHaveABoundedReserve) {
  raft::QuietFlows quiet;
  CompletionPacer pacer(&quiet, [] { return CompletionPacer::Clock::time_point(); });
  RecordedCompletion flood;
  RecordedCompletion others;
  for (int i = 0; i < 1000; ++i) pacer.Deliver({.connection = 1}, flood);
  for (std::uint32_t i = 2; i < 100; ++i) pacer.Deliver({.connection = i}, others);
  EXPECT_EQ(flood.deliveries, int{CompletionPacer::kBatchSize});
  EXPECT_EQ(others.deliveries, int{CompletionPacer::kQuietReserve});
}

}  // namespace
}  // namespace cairn::kv::api
