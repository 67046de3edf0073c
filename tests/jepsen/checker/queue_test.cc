#include "jepsen/checker/queue.h"

#include <gtest/gtest.h>

#include <utility>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::queue_test {
namespace {

using History = std::vector<QueueOperation>;
using Kind = QueueOperation::Kind;

QueueOperation Put(Call call, std::string element) {
  return {.call = call, .queue = "q", .elements = {std::move(element)}};
}
QueueOperation Take(Call call, std::vector<std::string> elements = {}) {
  return {.call = call, .queue = "q", .kind = Kind::kDequeue, .elements = std::move(elements)};
}
QueueOperation Drain(Call call, std::vector<std::string> elements = {}) {
  return {.call = call, .queue = "q", .kind = Kind::kDrain, .elements = std::move(elements)};
}

TEST(Queues, DequeueInAnyOrder) {
  EXPECT_THAT(CheckQueues(History{Put(Ok(1, 0, 1), "a"), Put(Ok(1, 2, 3), "b"), Put(Unknown(2, 2), "c"),
                                  Take(Ok(3, 0, 5), {"b"}), Take(Ok(3, 6, 7), {"c"}), Take(Ok(3, 8, 9))}),
              IsLegal());
}

TEST(Queues, FindsDuplicateAndUnknownElements) {
  EXPECT_THAT(CheckQueues(History{Put(Ok(1, 0, 1), "a"), Take(Ok(2, 2, 3), {"a"}), Take(Ok(2, 4, 5), {"a"})}),
              Breaks("duplicate dequeue", "dequeued a"));
  EXPECT_THAT(CheckQueues(History{Put(Ok(1, 0, 1), "a"), Put(Ok(1, 2, 3), "a"), Take(Ok(2, 2, 3), {"a"}),
                                  Take(Ok(2, 4, 5), {"a"})}),
              IsLegal());
  EXPECT_THAT(CheckQueues(History{Put(Failed(1, 0, 1), "a"), Take(Ok(2, 2, 3), {"a"})}),
              Breaks("unknown element", "never enqueued"));
}

TEST(Queues, FindsADequeueBeforeItsEnqueue) {
  EXPECT_THAT(CheckQueues(History{Take(Ok(2, 0, 1), {"a"}), Put(Ok(1, 2, 3), "a")}),
              Breaks("order", "dequeued a before"));
}

TEST(Queues, FindsALostElement) {
  const QueueOperation put = Put(Ok(1, 0, 1), "a");
  EXPECT_THAT(CheckQueues(History{put}), IsLegal());
  EXPECT_THAT(CheckQueues(History{put, Drain(Ok(2, 2, 3))}), Breaks("lost element", "enqueued a"));
  EXPECT_THAT(CheckQueues(History{put, Drain(Ok(2, 1, 3))}), IsLegal());
  EXPECT_THAT(CheckQueues(History{put, Take(Unknown(3, 0)), Drain(Ok(2, 2, 3))}), IsLegal());
  EXPECT_THAT(CheckQueues(History{put, Drain(Unknown(3, 0)), Drain(Ok(2, 2, 3))}), IsLegal());
}

}  // namespace
}  // namespace cairn::jepsen::queue_test
