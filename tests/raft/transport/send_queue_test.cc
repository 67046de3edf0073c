#include "raft/transport/send_queue.h"

#include <gtest/gtest.h>

#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

using testing::Heartbeat;
using testing::Numbered;
using testing::NumberOf;

PeerMessage Reply(std::uint64_t term, std::uint64_t match, bool accepted = true) {
  return RaftMessage{
      .term = Term{term},
      .body = AppendReply{.accepted = accepted, .match = Index{match}, .rejected = {}, .hint = {}}};
}

SendQueue::Pushed Push(SendQueue& queue, PeerMessage message) { return queue.Push(message); }

template <typename Body>
const Body& As(const PeerMessage& message) {
  return std::get<Body>(std::get<RaftMessage>(message).body);
}

TEST(SendQueue, KeepsTheOrder) {
  SendQueue queue(1 << 20);
  for (std::uint64_t i = 1; i <= 100; ++i) EXPECT_EQ(Push(queue, Numbered(i)), SendQueue::Pushed::kAdded);
  std::uint64_t expected = 0;
  while (!queue.empty()) {
    for (const PeerMessage& message : queue.Take(1000)) EXPECT_EQ(NumberOf(message), ++expected);
  }
  EXPECT_EQ(expected, 100u);
  EXPECT_EQ(queue.bytes(), 0u);
}

TEST(SendQueue, TheNewestHeartbeatTakesThePlaceOfTheOneThatWaits) {
  SendQueue queue(1 << 20);
  Push(queue, Heartbeat(1));
  Push(queue, Numbered(1));
  EXPECT_EQ(Push(queue, Heartbeat(2)), SendQueue::Pushed::kReplaced);
  const auto all = queue.TakeAll();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(As<HeartbeatRequest>(all[0]).round, ReadRound{2});
  EXPECT_EQ(Push(queue, Heartbeat(3)), SendQueue::Pushed::kAdded);  // None waits now.
}

TEST(SendQueue, AnAcknowledgementIncludesTheSmallerOneOfItsTerm) {
  SendQueue queue(1 << 20);
  Push(queue, Reply(1, 5));
  EXPECT_EQ(Push(queue, Reply(1, 7)), SendQueue::Pushed::kReplaced);
  EXPECT_EQ(Push(queue, Reply(2, 9)), SendQueue::Pushed::kAdded);  // Of another term.
  EXPECT_EQ(Push(queue, Reply(2, 8)),
            SendQueue::Pushed::kAdded);  // Smaller: it was overtaken on its way here.
  EXPECT_EQ(Push(queue, Reply(2, 0, false)), SendQueue::Pushed::kAdded);  // A rejection is never replaced
  EXPECT_EQ(Push(queue, Reply(2, 0, false)), SendQueue::Pushed::kAdded);  // nor does it replace.
  EXPECT_EQ(queue.TakeAll().size(), 5u);
}

TEST(SendQueue, AHeartbeatOfAnotherTermIsAddedBehind) {
  SendQueue queue(1 << 20);
  Push(queue, Heartbeat(7));
  PeerMessage next = Heartbeat(1);
  std::get<RaftMessage>(next).term = Term{2};
  EXPECT_EQ(queue.Push(next), SendQueue::Pushed::kAdded);
  EXPECT_EQ(queue.TakeAll().size(), 2u);
}

TEST(SendQueue, IsBoundedInBytesAndLeavesWhatDoesNotFitAlone) {
  SendQueue queue(10000);
  EXPECT_EQ(Push(queue, Numbered(1, 9000)), SendQueue::Pushed::kAdded);
  PeerMessage message = Numbered(2, 9000);
  EXPECT_EQ(queue.Push(message), SendQueue::Pushed::kFull);
  EXPECT_EQ(NumberOf(message), 2u);
  EXPECT_FALSE(queue.below_low_water());
  EXPECT_EQ(Push(queue, Heartbeat(1)),
            SendQueue::Pushed::kAdded);  // Small messages have a lane of their own.
  EXPECT_EQ(queue.TakeAll().size(), 2u);
  EXPECT_TRUE(queue.below_low_water());
}

TEST(SendQueue, SmallMessagesAreBoundedToo) {
  SendQueue queue(10000);
  std::size_t added = 0;
  while (Push(queue, Numbered(added)) == SendQueue::Pushed::kAdded) ++added;
  EXPECT_GT(added, 1000u);
  EXPECT_LT(queue.bytes(), 10000u + (2 << 20));
}

TEST(SendQueue, AMessageLargerThanTheBoundGoesAlone) {
  SendQueue queue(1000);
  EXPECT_EQ(Push(queue, Numbered(1, 5000)), SendQueue::Pushed::kAdded);
  EXPECT_EQ(Push(queue, Numbered(2, 1)), SendQueue::Pushed::kFull);
}

TEST(SendQueue, ControlMessagesPassEvenAMessageLargerThanTheBound) {
  SendQueue queue(1000);
  Push(queue, Numbered(1));
  Push(queue, ForwardedProposals{.term = Term{1}, .proposals = {}});
  EXPECT_FALSE(queue.has_control());
  queue.TakeAll();
  Push(queue, Numbered(1, 2 << 20));
  Push(queue, Heartbeat(1));
  Push(queue, ForwardedProposals{.term = Term{1}, .proposals = {}, .urgent = true});
  Push(queue, Reply(1, 5));
  EXPECT_EQ(queue.TakeControl(1 << 20).size(), 3u);
  EXPECT_EQ(queue.TakeBulk(1).size(), 1u);
}

TEST(SendQueue, TakeStopsAtTheLimitButTakesOne) {
  SendQueue queue(1 << 20);
  for (std::uint64_t i = 1; i <= 3; ++i) Push(queue, Numbered(i, 1000));
  EXPECT_EQ(queue.Take(100).size(), 1u);
  EXPECT_EQ(queue.Take(5000).size(), 2u);
}

}  // namespace
}  // namespace cairn::raft
