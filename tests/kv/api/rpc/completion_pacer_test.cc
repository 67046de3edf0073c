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
  CompletionPacer completion;
  for (RecordedCompletion& letter : letters) completion.Deliver(letter);
  EXPECT_EQ(delivered(), CompletionPacer::kBatchSize);
  completion.BeginBatch();
  EXPECT_EQ(delivered(), 2 * CompletionPacer::kBatchSize);
  EXPECT_FALSE(completion.empty());
  completion.BeginBatch();
  EXPECT_EQ(delivered(), letters.size());
  EXPECT_TRUE(completion.empty());
}

}  // namespace
}  // namespace cairn::kv::api
