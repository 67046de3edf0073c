#include "raft/transport/transport.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <functional>

#include "raft/transport/framing.h"
#include "tests/eventually.h"
#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

using testing::Connect;
using testing::Heartbeat;
using testing::Numbered;
using testing::NumberOf;
using testing::Recorder;
using testing::TestMember;
using testing::WaitUntilConnected;
using Seen = Recorder::Seen;

std::vector<std::uint64_t> NumbersFrom(const Seen& seen, NodeId from) {
  std::vector<std::uint64_t> numbers;
  for (const auto& received : seen.messages) {
    if (received.from == from) numbers.push_back(NumberOf(received.message));
  }
  return numbers;
}

std::vector<std::uint64_t> UpTo(std::uint64_t n) {
  std::vector<std::uint64_t> numbers;
  for (std::uint64_t i = 1; i <= n; ++i) numbers.push_back(i);
  return numbers;
}

TEST(Transport, MessagesArriveInOrderAndInFewFrames) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  constexpr std::uint64_t kMessages = 5000;
  for (std::uint64_t i = 1; i <= kMessages; ++i) {
    a.transport->Send(b.id(), Numbered(i, 300));
    b.transport->Send(a.id(), Numbered(i));
    if (i % 100 == 0) {  // Far fewer flushes than the limit below, since receipts are frames too.
      a.transport->Flush();
      b.transport->Flush();
    }
  }
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == kMessages; }));
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == kMessages; }));
  EXPECT_EQ(b.recorder.With([&](const Seen& seen) { return NumbersFrom(seen, a.id()); }), UpTo(kMessages));
  EXPECT_EQ(a.recorder.With([&](const Seen& seen) { return NumbersFrom(seen, b.id()); }), UpTo(kMessages));

  const PeerStats stats = a.StatsOf(b.id());
  EXPECT_EQ(stats.messages_sent, kMessages);
  EXPECT_LE(stats.frames_sent, kMessages / 10);
  EXPECT_EQ(stats.messages_dropped, 0u);
  EXPECT_GT(stats.bytes_sent, kMessages * 300);
  // Receipts may still be in flight. Only the sender counts a keepalive, which is a bare prefix.
  EXPECT_TRUE(Eventually([&] {
    const PeerStats sender = a.StatsOf(b.id());
    const PeerStats receiver = b.StatsOf(a.id());
    const std::uint64_t keepalives = sender.frames_sent - receiver.frames_received;
    return receiver.bytes_received + keepalives * kFramePrefixBytes == sender.bytes_sent;
  }));
}

TEST(Transport, APingOnAnIdleStreamGetsOneFrameBack) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  const std::uint64_t before = a.StatsOf(b.id()).frames_received;
  a.transport->Ping(b.id());
  // The pong precedes the response to this. An append would also get a receipt with the next keepalive.
  a.transport->Send(b.id(), Heartbeat(1));
  a.transport->Flush();
  ASSERT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  b.transport->Send(a.id(), Numbered(2));
  b.transport->Flush();
  ASSERT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  EXPECT_EQ(a.StatsOf(b.id()).frames_received, before + 2);
}

TEST(Transport, ADisconnectedStreamIsReportedAndMadeAgain) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  b.transport->Disconnect(a.id());
  ASSERT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return !seen.unreachable.empty(); }));
  ASSERT_TRUE(WaitUntilConnected(a, b));
  EXPECT_EQ(b.StatsOf(a.id()).streams_broken, 1u);
}

TEST(Transport, AHandshakeThatEitherOwnerHasYetToAdmitIsTriedAgain) {
  for (const bool holds_dialled : {false, true}) {
    TestMember a(1);
    TestMember b(2);
    std::atomic<int> asked = 0;
    a.options.token_checksum = b.options.token_checksum = 7;
    a.hooks.admits_run = b.hooks.admits_run = [&](const Hello& hello, bool dialled) {
      EXPECT_EQ(hello.token_checksum, 7u);
      return dialled != holds_dialled || ++asked > 2;
    };
    Connect({&a, &b});
    EXPECT_GE(asked, 3);
    EXPECT_EQ(a.StatsOf(b.id()).streams_rejected, 0u);
    a.StopThreads();
    b.StopThreads();
  }
}

TEST(Transport, ThreeMembersTalkToEachOther) {
  TestMember a(1);
  TestMember b(2);
  TestMember c(3);
  const std::vector<TestMember*> all{&a, &b, &c};
  Connect(all);
  for (std::uint64_t i = 1; i <= 100; ++i) {
    for (TestMember* from : all) {
      for (TestMember* to : all) {
        if (from != to) from->transport->Send(to->id(), Numbered(i, 2000));
      }
      from->transport->Flush();
    }
  }
  for (TestMember* to : all) {
    EXPECT_TRUE(to->recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 200; }));
    for (TestMember* from : all) {
      if (from == to) continue;
      EXPECT_EQ(to->recorder.With([&](const Seen& seen) { return NumbersFrom(seen, from->id()); }),
                UpTo(100));
    }
  }
}

TEST(Transport, OneStreamForEachPairDialledByTheLowerId) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  EXPECT_EQ(a.StatsOf(b.id()).streams_opened, 1u);
  EXPECT_EQ(b.StatsOf(a.id()).streams_opened, 1u);
}

TEST(Transport, LargeBacklogIsSplitIntoFramesOfBoundedSize) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  for (std::uint64_t i = 1; i <= 100; ++i) a.transport->Send(b.id(), Numbered(i, 10000));
  a.transport->Flush();
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 100; }));
  EXPECT_EQ(b.recorder.With([&](const Seen& seen) { return NumbersFrom(seen, a.id()); }), UpTo(100));
  EXPECT_GE(a.StatsOf(b.id()).frames_sent, 100u * 10000 / (64 << 10));
}

TEST(Transport, AHeartbeatOvertakesALargeAppendInBothDirections) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  for (const auto& [from, to] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    // The first append blocks the receiver, so the large one cannot arrive before the heartbeat is queued.
    to->recorder.Hold();
    from->transport->Send(to->id(), Numbered(1));
    from->transport->Send(to->id(), Numbered(2, 4 << 20));
    from->transport->Send(to->id(), Heartbeat(1));
    from->transport->Flush();
    to->recorder.Release();
    ASSERT_TRUE(to->recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 3; }));
    EXPECT_TRUE(to->recorder.With([](const Seen& seen) {
      return std::holds_alternative<AppendRequest>(std::get<RaftMessage>(seen.messages[2].message).body);
    }));
  }
}

TEST(Transport, AMessageLargerThanAFrameStillGoes) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  a.transport->Send(b.id(), Numbered(1, 20 << 20));
  a.transport->Flush();
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
}

TEST(Transport, AnOversizedMessageIsDroppedAndLogged) {
  TestMember a(1);
  TestMember b(2);
  a.options.max_message_bytes = 1 << 20;
  Connect({&a, &b});
  a.transport->Send(b.id(), Numbered(1, 2 << 20));
  EXPECT_EQ(a.recorder.With([&](const Seen& seen) { return seen.unreachable.count(b.id()); }), 1u);
  EXPECT_EQ(a.recorder.With([](const Seen& seen) { return seen.NoticesWith("larger than the limit"); }), 1);
  EXPECT_EQ(a.StatsOf(b.id()).messages_dropped, 1u);
}

TEST(Transport, RoundTripsAreMeasured) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  for (std::uint64_t i = 1; i <= 20; ++i) {
    a.transport->Send(b.id(), Heartbeat(i));
    a.transport->Flush();
    ASSERT_TRUE(b.recorder.WaitFor([&](const Seen& seen) { return seen.messages.size() == i; }));
    b.transport->Send(a.id(), Heartbeat(i));
    b.transport->Flush();
    ASSERT_TRUE(a.recorder.WaitFor([&](const Seen& seen) { return seen.messages.size() == i; }));
  }
  const RoundTripHistogram histogram = a.StatsOf(b.id()).round_trip;
  std::uint64_t count = 0;
  for (const std::uint64_t bucket : histogram.counts) count += bucket;
  EXPECT_GE(count, 1u);
  EXPECT_GT(histogram.sum_microseconds, 0u);
}

TEST(Transport, ARestartedMemberIsReached) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  for (TestMember* restarted : {&b, &a}) {
    TestMember& other = restarted == &a ? b : a;
    restarted->Stop();
    ASSERT_TRUE(
        other.recorder.WaitFor([&](const Seen& seen) { return seen.unreachable.contains(restarted->id()); }));
    ASSERT_TRUE(restarted->Start().ok());
    restarted->transport->SetPeers({a.AsPeer(), b.AsPeer()});
    ASSERT_TRUE(WaitUntilConnected(a, b)) << a.recorder.notices() << b.recorder.notices();
  }
  a.transport->Send(b.id(), Numbered(1));
  a.transport->Flush();
  b.transport->Send(a.id(), Numbered(2));
  b.transport->Flush();
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
}

// A delayed thread may break a stream at any time, so these tests send until a message arrives.
class DefaultTimeouts : public ::testing::Test {
 protected:
  DefaultTimeouts() {
    const TransportOptions defaults;
    for (TestMember* member : {&a_, &b_}) {
      member->options.hello_timeout = defaults.hello_timeout;
      member->options.silence_timeout = defaults.silence_timeout;
      member->options.late_dial_pause = defaults.late_dial_pause;
    }
  }

  void ExpectDelivery(TestMember& from, TestMember& to) {
    const std::uint64_t first = next_;
    const auto received = [&](const Seen& seen) { return NumbersFrom(seen, from.id()); };
    EXPECT_TRUE(Eventually([&] {
      from.transport->Send(to.id(), Numbered(next_++));
      from.transport->Flush();
      const std::vector<std::uint64_t> numbers = to.recorder.With(received);
      return !numbers.empty() && numbers.back() >= first;
    })) << from.recorder.notices()
        << to.recorder.notices();
    const std::vector<std::uint64_t> numbers = to.recorder.With(received);
    EXPECT_EQ(std::ranges::adjacent_find(numbers, std::greater_equal<>()), numbers.end());
  }

  TestMember a_{1};
  TestMember b_{2};
  std::uint64_t next_ = 1;
};

TEST_F(DefaultTimeouts, TheHigherIdDialsAPeerThatCannotReachIt) {
  ASSERT_TRUE(a_.Start().ok());
  ASSERT_TRUE(b_.Start().ok());
  PeerPort::Peer misplaced = b_.AsPeer();
  misplaced.urls = {a_.url()};
  a_.transport->SetPeers({a_.AsPeer(), misplaced});
  b_.transport->SetPeers({a_.AsPeer(), b_.AsPeer()});
  ExpectDelivery(a_, b_);
  ExpectDelivery(b_, a_);
}

TEST_F(DefaultTimeouts, AStreamIsReplacedAfterASilenceOfEitherMember) {
  Connect({&a_, &b_});
  for (auto [stuck, other] : {std::pair(&a_, &b_), std::pair(&b_, &a_)}) {
    const std::uint64_t broken = other->StatsOf(stuck->id()).streams_broken;
    stuck->recorder.Hold();
    EXPECT_TRUE(Eventually([this, &stuck = *stuck, &other = *other, broken] {
      other.transport->Send(stuck.id(), Numbered(next_++));  // Blocks the thread that sends the keepalives.
      other.transport->Flush();
      return other.StatsOf(stuck.id()).streams_broken > broken;
    }));
    stuck->recorder.Release();
    ExpectDelivery(*stuck, *other);
  }
}

TEST(Transport, ABreakIsReportedOnBothSides) {
  TestMember a(1);
  TestMember b(2);
  TestMember c(3);
  Connect({&a, &b, &c});
  b.Stop();  // Dialled by a, dials c.
  for (TestMember* other : {&a, &c}) {
    EXPECT_TRUE(other->recorder.WaitFor([&](const Seen& seen) { return seen.broken.contains(b.id()); }))
        << other->recorder.notices();
    EXPECT_TRUE(other->recorder.WaitFor([&](const Seen& seen) { return seen.unreachable.contains(b.id()); }));
  }
  EXPECT_EQ(a.recorder.With([&](const Seen& seen) { return seen.broken.at(b.id()); }), 1);
  EXPECT_EQ(a.recorder.With([&](const Seen& seen) { return seen.broken.count(c.id()); }), 0u);
}

TEST(Transport, WithoutAStreamAppendsAreDroppedAndReportedOnce) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = b.id(), .urls = {"http://127.0.0.1:1"}, .incarnation = {}}});
  for (std::uint64_t i = 1; i <= 10; ++i) a.transport->Send(b.id(), Numbered(i));
  EXPECT_EQ(a.recorder.With([&](const Seen& seen) { return seen.unreachable.at(b.id()); }), 1);
  EXPECT_EQ(a.StatsOf(b.id()).messages_dropped, 10u);
}

TEST(Transport, ForwardsThatCannotLeaveComeBackAsRejected) {
  TestMember a(1);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {"http://127.0.0.1:1"}, .incarnation = {}}});
  const ProposalId id{.origin = 4, .sequence = 9};
  a.transport->Send(NodeId{2},
                    ForwardedProposals{.term = Term{6}, .proposals = {{id, Payload::FromString("v")}}});
  a.recorder.With([&](const Seen& seen) {
    ASSERT_EQ(seen.messages.size(), 1u);
    EXPECT_EQ(seen.messages[0].from, NodeId{2});
    const auto& rejected = std::get<ForwardRejected>(seen.messages[0].message);
    EXPECT_EQ(rejected.term, Term{6});
    EXPECT_EQ(rejected.proposals, std::vector<ProposalId>{id});
    EXPECT_TRUE(rejected.overloaded);
  });
}

TEST(Transport, AStuckPacedPeerCostsBoundedMemoryAndAHalfSentForwardComesBack) {
  TestMember a(1);
  TestMember b(2);
  a.options.max_queue_bytes = 4 << 20;
  Connect({&a, &b});
  b.recorder.Hold();
  a.transport->Send(b.id(), Heartbeat(1));  // The peer is stuck from this message on.
  a.transport->Flush();
  const Payload large = Payload::FromString(std::string(1 << 20, 'x'));
  a.transport->Send(b.id(), ForwardedProposals{.term = Term{1}, .proposals = {{ProposalId{1, 1}, large}}});
  a.transport->Flush();
  EXPECT_TRUE(Eventually([&] { return a.StatsOf(b.id()).queue_bytes == 0; }));
  for (std::uint64_t i = 1; i <= 100; ++i) a.transport->Send(b.id(), Numbered(i, 64 << 10));
  a.transport->Flush();
  const PeerStats stats = a.StatsOf(b.id());
  EXPECT_LE(stats.queue_bytes, 4u << 20);
  EXPECT_GT(stats.messages_dropped, 0u);
  EXPECT_LT(stats.bytes_sent, 64u << 10);

  a.transport->Disconnect(b.id());
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) {
    return seen.messages.size() == 1 && std::holds_alternative<ForwardRejected>(seen.messages[0].message);
  }));
  b.recorder.Release();
}

TEST(Transport, AMemberThatWasSilentTakesNoProposalsForAMoment) {
  TestMember a(1);
  TestMember b(2);
  a.options.silence_timeout = std::chrono::seconds(2);
  Connect({&a, &b});
  a.recorder.Hold();
  b.transport->Send(a.id(), Heartbeat(1));  // Blocks the thread that sends a's keepalives.
  b.transport->Flush();
  EXPECT_TRUE(Eventually([&] { return a.transport->LinkTo(b.id()).budget == 0u; }));
  a.recorder.Release();
  EXPECT_TRUE(Eventually([&] { return a.transport->LinkTo(b.id()).budget > 0u; }));
}

TEST(Transport, APortInUseIsReported) {
  TestMember a(1);
  ASSERT_TRUE(a.Start().ok());
  TestMember b(2);
  b.server_options.acceptor.listen[0].port = a.port();
  const absl::Status status = b.Start();
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
  EXPECT_NE(status.ToString().find(std::to_string(a.port())), std::string::npos) << status;
}

// Writes complete at once or later, depending on their size and on who holds the connection. No message may
// stay queued, whichever thread completes the write before it.
TEST(Transport, DeliversInOrderWhileManyThreadsFlushInBothDirections) {
  constexpr std::uint64_t kThreads = 3;
  constexpr std::uint64_t kEach = 400;
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  std::vector<std::jthread> senders;
  for (std::uint64_t thread = 0; thread < 2 * kThreads; ++thread) {
    senders.emplace_back([thread, &from = thread < kThreads ? a : b, to = (thread < kThreads ? b : a).id()] {
      for (std::uint64_t i = 0; i < kEach; ++i) {
        from.transport->Send(to, Numbered(thread * kEach + i, i % 50 == 7 ? 500'000 : 100));
        from.transport->Flush();
      }
    });
  }
  for (TestMember* member : {&a, &b}) {
    ASSERT_TRUE(
        member->recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == kThreads * kEach; }));
    member->recorder.With([](const Seen& seen) {
      std::map<std::uint64_t, std::uint64_t> next;
      for (const auto& [from, message] : seen.messages)
        EXPECT_EQ(NumberOf(message) % kEach, next[NumberOf(message) / kEach]++);
    });
  }
}

TEST(Transport, StopsWhileMessagesAreOnTheirWay) {
  for (int round = 0; round < 10; ++round) {
    TestMember a(1);
    TestMember b(2);
    Connect({&a, &b});
    for (std::uint64_t i = 1; i <= 50; ++i) {
      a.transport->Send(b.id(), Numbered(i, 100000));
      a.transport->Flush();
    }
    if (round % 2 == 0) a.StopThreads();
    b.StopThreads();
    const auto heard = b.recorder.With([](const Seen& seen) { return seen.messages.size(); });
    a.transport->Send(b.id(), Numbered(51));
    a.transport->Flush();
    EXPECT_EQ(b.recorder.With([](const Seen& seen) { return seen.messages.size(); }), heard);
  }
}

TEST(Transport, StopsBeforeAnyPeerResponds) {
  TestMember a(1);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {"http://127.0.0.1:1"}, .incarnation = {}},
                         {.id = NodeId{3}, .urls = {"http://no-such-host.invalid:1"}, .incarnation = {}},
                         {.id = NodeId{4}, .urls = {"nonsense"}, .incarnation = {}}});
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("nonsense") == 1; }));
  a.Stop();
}

}  // namespace
}  // namespace cairn::raft
