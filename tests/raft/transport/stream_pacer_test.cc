// Paced streams on a simulated line with an unbounded queue, as behind a proxy. Time is simulated.
#include "raft/transport/stream_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>

#include "raft/base/rng.h"
#include "raft/transport/codec.h"
#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class PacedLine : public ::testing::Test {
 protected:
  using Clock = StreamPacer::Clock;
  static constexpr milliseconds kQueueDelay{30};
  static constexpr milliseconds kHeartbeatInterval{50};

  struct Stream {
    SendQueue queue{64 << 20};
    StreamPacer sender{queue, kQueueDelay};
    SendQueue no_messages{0};
    StreamPacer receiver{no_messages, kQueueDelay};
    FrameAssembler assembler{64 << 20};
    std::uint64_t sent = 0;
    std::uint64_t arrived = 0;
    std::size_t arrived_bytes = 0;
    std::size_t receipts = 0;
  };

  void Send(Stream& stream, std::size_t bytes) { Push(stream, testing::Numbered(++stream.sent, bytes)); }

  // Sends heartbeats, and appends of `flood_bytes` as far as the budget allows. The figures start at zero.
  void Run(Clock::duration time, std::size_t flood_bytes = 0) {
    slowest_heartbeat_ = {};
    for (Stream& stream : streams_) stream.arrived_bytes = stream.receipts = 0;
    for (const Clock::time_point end = now_ + time; now_ < end; Advance(kHeartbeatInterval)) {
      for (Stream& stream : streams_) {
        while (flood_bytes > 0 && stream.sender.budget() > 0) Send(stream, flood_bytes);
        Push(stream, testing::Heartbeat(static_cast<std::uint64_t>(now_.time_since_epoch().count())));
      }
    }
  }

  void Advance(Clock::duration time) {
    const Clock::time_point end = now_ + time;
    while (!events_.empty() && events_.begin()->first <= end) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    now_ = end;
  }

  std::size_t bytes_per_second_ = 625'000;
  Clock::duration one_way_ = milliseconds(40);
  bool drops_all_ = false;
  Clock::time_point now_{seconds(1000)};
  Clock::duration slowest_heartbeat_{};
  std::deque<Stream> streams_;

 private:
  void Push(Stream& stream, PeerMessage message) {
    ASSERT_NE(stream.queue.Push(message), SendQueue::Pushed::kFull);
    Pump(stream);
  }

  void Pump(Stream& stream) {
    while (stream.sender.has_output()) {
      Frame frame;
      stream.sender.Fill(frame, now_);
      const grpc::ByteBuffer encoded = EncodeFrame(frame);
      free_at_ = std::max(free_at_, now_) +
                 std::chrono::nanoseconds(encoded.Length() * 1'000'000'000 / bytes_per_second_);
      last_arrival_ = std::max(last_arrival_, free_at_ + one_way_);
      if (!drops_all_) events_.emplace(last_arrival_, [this, &stream, encoded] { Arrive(stream, encoded); });
    }
  }

  void Arrive(Stream& stream, const grpc::ByteBuffer& encoded) {
    absl::StatusOr<Frame> frame = DecodeFrame(encoded);
    ASSERT_TRUE(frame.ok() && stream.assembler.Resolve(*frame).ok());
    stream.arrived_bytes += encoded.Length();
    for (const PeerMessage& message : frame->messages) {
      if (const auto* heartbeat = std::get_if<HeartbeatRequest>(&std::get<RaftMessage>(message).body)) {
        const Clock::duration sent_at(heartbeat->round.value());
        slowest_heartbeat_ = std::max(slowest_heartbeat_, now_.time_since_epoch() - sent_at);
      } else {
        ASSERT_EQ(testing::NumberOf(message), ++stream.arrived);
      }
    }
    if (stream.receiver.OnReceived(frame->pacing, now_)) {
      ++stream.receipts;
    } else if (frame->messages.empty()) {
      return;  // Otherwise Raft responds, which carries the receipt.
    }
    Frame response;
    stream.receiver.Fill(response, now_);
    events_.emplace(now_ + one_way_, [this, &stream, pacing = response.pacing] {
      if (stream.sender.OnReceived(pacing, now_)) Pump(stream);
    });
  }

  Clock::time_point free_at_;
  Clock::time_point last_arrival_;
  std::multimap<Clock::time_point, std::function<void()>> events_;
};

TEST_F(PacedLine, TwoStreamsFillAThinLineAndHeartbeatsPass) {
  streams_.resize(2);
  Run(seconds(30), 1'500'000);
  EXPECT_LT(slowest_heartbeat_, milliseconds(200));
  for (const Stream& stream : streams_) EXPECT_GT(stream.arrived_bytes, 10 * bytes_per_second_);
  EXPECT_GT(streams_[0].arrived_bytes + streams_[1].arrived_bytes, 27 * bytes_per_second_);
}

TEST_F(PacedLine, StreamsThatComeLaterNeitherStarveTheFirstNorLengthenTheQueue) {
  one_way_ = milliseconds(1);
  bytes_per_second_ = 2'500'000;
  for (int i = 0; i < 3; ++i) {
    streams_.emplace_back();
    Run(milliseconds(10'700), 200'000);
  }
  Run(seconds(10), 200'000);
  EXPECT_LT(slowest_heartbeat_, milliseconds(100));
  for (const Stream& stream : streams_) EXPECT_GT(stream.arrived_bytes, bytes_per_second_);
}

TEST_F(PacedLine, TheWindowFollowsAPathThatBecomesLongerOrThinner) {
  const Stream& stream = streams_.emplace_back();
  one_way_ = milliseconds(1);
  bytes_per_second_ = 8'000'000;
  Run(seconds(1), 500'000);
  one_way_ = milliseconds(60);
  Run(seconds(5), 500'000);
  Run(seconds(3), 500'000);
  EXPECT_GT(stream.arrived_bytes, bytes_per_second_ * 5 / 2);
  bytes_per_second_ = 600'000;
  Run(seconds(10), 500'000);
  Run(seconds(5), 500'000);
  EXPECT_LT(slowest_heartbeat_, milliseconds(250));
}

TEST_F(PacedLine, AFastLineNeedsNoFramesForReceiptsAndIsNotCongested) {
  Stream& stream = streams_.emplace_back();
  one_way_ = std::chrono::microseconds(200);
  bytes_per_second_ = 1'000'000'000;
  for (int i = 0; i < 200; ++i) {
    if (i == 5) stream.receipts = 0;
    Send(stream, 30'000);
    Advance(milliseconds(2));
  }
  EXPECT_EQ(stream.arrived, stream.sent);
  EXPECT_EQ(stream.receipts, 0U);
  EXPECT_FALSE(stream.sender.IsCongested(now_) || stream.receiver.IsCongested(now_));
}

TEST_F(PacedLine, OnlyABacklogThatMovesIsCongestion) {
  const Stream& stream = streams_.emplace_back();
  Run(seconds(1), 1'500'000);
  EXPECT_TRUE(stream.sender.IsCongested(now_) && stream.receiver.IsCongested(now_));
  drops_all_ = true;
  Run(milliseconds(1200));
  EXPECT_EQ(stream.sender.budget(), 0U);
  EXPECT_FALSE(stream.sender.IsCongested(now_) || stream.receiver.IsCongested(now_));
}

TEST_F(PacedLine, ABurstOnALineThatHasBecomeThinIsCongestionBeforeItsFirstFullPiece) {
  Stream& stream = streams_.emplace_back();
  one_way_ = milliseconds(1);
  bytes_per_second_ = 1'000'000'000;
  Send(stream, 2'000'000);
  Run(seconds(2));
  ASSERT_FALSE(stream.sender.IsCongested(now_) || stream.receiver.IsCongested(now_));
  bytes_per_second_ = 100'000;
  Send(stream, 500'000);
  for (int i = 0; i < 40; ++i) {
    Advance(milliseconds(100));
    EXPECT_TRUE(stream.sender.IsCongested(now_) && stream.receiver.IsCongested(now_)) << i;
  }
}

TEST_F(PacedLine, ALongRoundTripIsCongestionForAWhile) {
  StreamPacer& pacer = streams_.emplace_back().sender;
  pacer.OnRoundTrip(milliseconds(80), now_);
  EXPECT_FALSE(pacer.IsCongested(now_));
  pacer.OnRoundTrip(milliseconds(200), now_);
  EXPECT_TRUE(pacer.IsCongested(now_ + milliseconds(800)));
  EXPECT_FALSE(pacer.IsCongested(now_ + seconds(1)));
}

TEST_F(PacedLine, EverythingArrivesInOrderWhileTheLineChanges) {
  Rng rng(1);
  for (int round = 0; round < 40; ++round) {
    streams_.clear();
    streams_.resize(rng.Between(1, 3));
    for (int step = 0; step < 50; ++step) {
      bytes_per_second_ = std::size_t{100'000} << rng.Below(12);
      one_way_ = std::chrono::microseconds(100 << rng.Below(13));
      Send(streams_[rng.Below(streams_.size())], rng.Below(std::uint64_t{1} << rng.Below(20)));
      Advance(std::chrono::microseconds(10 << rng.Below(18)));
    }
    Advance(std::chrono::hours(1));  // Without heartbeats, so a lost wake-up would stall a stream.
    for (const Stream& stream : streams_) ASSERT_EQ(stream.arrived, stream.sent) << "round " << round;
  }
}

}  // namespace
}  // namespace cairn::raft
