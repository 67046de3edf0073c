#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "raft/transport/frame.h"
#include "raft/transport/pieces.h"
#include "raft/transport/send_queue.h"

namespace cairn::raft {

// Limits the bulk data in flight on one stream to what the path delivers in a round trip plus `queue_delay`.
//
// TCP and HTTP/2 cannot do that: they fill every buffer on the way, a proxy ends their view of the path, and
// a heartbeat waits behind all that they have accepted. So the receiving member returns receipts. A receipt
// shows how long the bytes in flight took, and therefore how many would take the target time.
//
// Reads no clock; not thread-safe.
class SendWindow {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr std::size_t kMinBytes = 16 << 10;
  static constexpr std::size_t kInitialBytes = 32 << 10;
  static constexpr std::size_t kMaxBytes = 32 << 20;

  explicit SendWindow(Clock::duration queue_delay) : queue_delay_(queue_delay) {}

  // Whether more may be sent. If not, a receipt has been requested, so the caller needs no timer.
  [[nodiscard]] bool is_open() const { return samples_.empty() || (!draining_ && in_flight() < size_); }

  // Returns whether the receiver must send a receipt as soon as these bytes arrive.
  bool OnSent(std::size_t bytes, Clock::time_point now);
  // `received` is an earlier value of sent(). Stale and impossible values are ignored.
  void OnReceipt(std::uint64_t received, Clock::time_point now);

  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  [[nodiscard]] std::size_t in_flight() const { return sent_ - received_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  // How much to send at once, so that receipts arrive throughout a round trip.
  [[nodiscard]] std::size_t piece_bytes() const { return size_ / 8; }

 private:
  // A requested receipt.
  struct Sample {
    std::uint64_t sent;
    std::size_t bytes;  // Since the previous sample.
    std::size_t in_flight;
    Clock::time_point time;
    bool is_first;  // No earlier sample was in flight, so it has met no queue of this stream.
  };

  [[nodiscard]] std::int64_t PeriodOf(Clock::time_point time) const;
  void UpdateBase(const Sample& sample, Clock::time_point now);
  void Resize(const Sample& sample, Clock::duration round_trip);

  const Clock::duration queue_delay_;
  std::size_t size_ = kInitialBytes;
  std::uint64_t sent_ = 0;
  std::uint64_t received_ = 0;
  std::deque<Sample> samples_;                     // Oldest first; at least kMinBytes / 8 apart.
  Clock::duration base_ = Clock::duration::max();  // The round trip without queues.
  std::int64_t base_period_ = 0;                   // When base_ was last measured anew.
  bool draining_ = false;                          // One sample at a time, until base_ is new.
};

// Decides what the frames of one paced peer stream carry. Control messages and receipts leave at once. Bulk
// data leaves in pieces, as the window allows. Reads no clock; not thread-safe.
class StreamPacer {
 public:
  using Clock = SendWindow::Clock;

  // Bounds the time without a sign of life if a link becomes thin while the window is large.
  static constexpr std::size_t kMaxPieceBytes = 64 << 10;

  StreamPacer(SendQueue& queue, Clock::duration queue_delay)
      : queue_(queue), queue_delay_(queue_delay), window_(queue_delay) {}

  [[nodiscard]] bool has_output() const {
    return owes_receipt_ || queue_.has_control() || (backlog_bytes() > 0 && window_.is_open());
  }
  // Fills the next frame from the queue, which may leave it empty.
  void Fill(Frame& frame, Clock::time_point now);

  // Returns whether a frame may have become due.
  bool OnReceived(const Frame::Pacing& pacing, Clock::time_point now);
  void OnRoundTrip(Clock::duration round_trip, Clock::time_point now);

  [[nodiscard]] const std::vector<PeerMessage>& unfinished() const { return splitter_.unfinished(); }

  // See PeerPort::Link.
  [[nodiscard]] std::size_t budget() const;
  [[nodiscard]] bool IsCongested(Clock::time_point now) const;

 private:
  [[nodiscard]] std::size_t backlog_bytes() const { return splitter_.remaining() + queue_.bulk_bytes(); }
  std::size_t FillMessages(Frame& frame);  // Returns the bytes of bulk data.

  SendQueue& queue_;
  const Clock::duration queue_delay_;
  SendWindow window_;
  FrameSplitter splitter_;

  std::uint64_t receipt_ = 0;  // For the next frame; 0 if the peer has it.
  bool owes_receipt_ = false;
  bool reports_congestion_ = false;
  std::optional<Clock::time_point> peer_backlog_since_;
  Clock::time_point last_delivery_;  // The last receipt, or the first bytes after a pause.
  Clock::time_point congested_until_;
};

}  // namespace cairn::raft
