#include "raft/transport/stream_pacer.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cairn::raft {
namespace {

constexpr int kQueueDelaysPerPeriod = 100;
// On a fast path the window exceeds the bytes in flight by this factor, so a steady load needs no receipts
// of its own.
constexpr double kMaxGain = 16;
// Every stream adds the same number of bytes, so streams that share a line converge on equal shares.
constexpr std::size_t kFairnessBytes = 2 << 10;

}  // namespace

bool SendWindow::OnSent(std::size_t bytes, Clock::time_point now) {
  sent_ += bytes;
  const std::size_t unsampled = sent_ - (samples_.empty() ? received_ : samples_.back().sent);
  if (unsampled < piece_bytes()) return false;
  samples_.push_back({.sent = sent_,
                      .bytes = unsampled,
                      .in_flight = in_flight(),
                      .time = now,
                      .is_first = samples_.empty()});
  return true;
}

void SendWindow::OnReceipt(std::uint64_t received, Clock::time_point now) {
  if (received <= received_ || received > sent_) return;
  received_ = received;
  for (; !samples_.empty() && samples_.front().sent <= received; samples_.pop_front()) {
    UpdateBase(samples_.front(), now);
    Resize(samples_.front(), now - samples_.front().time);
  }
}

std::int64_t SendWindow::PeriodOf(Clock::time_point time) const {
  return time.time_since_epoch() / (kQueueDelaysPerPeriod * queue_delay_);
}

// A path can become longer, and a window that took that for a queue would stay at its minimum. So the base
// is measured anew in each period, and a stream that sees a delay lets its bytes drain and sends one piece
// alone. All streams of a process have the same periods. If they drained in turns, each would take the
// others' queue for distance, and the queue would grow with every period.
void SendWindow::UpdateBase(const Sample& sample, Clock::time_point now) {
  const Clock::duration round_trip = now - sample.time;
  base_ = std::min(base_, round_trip);
  if (PeriodOf(now) == base_period_) return;
  if (sample.is_first) {
    base_ = round_trip;
    base_period_ = PeriodOf(now);
    draining_ = false;
  } else if (round_trip - base_ > queue_delay_ / 2) {
    draining_ = true;
  }
}

void SendWindow::Resize(const Sample& sample, Clock::duration round_trip) {
  const std::chrono::duration<double> target = base_ + queue_delay_;
  double gain = std::min(target / std::max(round_trip, Clock::duration(1)), kMaxGain);
  // Without a queue the window doubles, or it would take a long path many more round trips than TCP.
  if (round_trip - base_ < queue_delay_ / 4) gain = std::max(gain, 2.0);
  const auto fitting =
      static_cast<std::size_t>(gain * static_cast<double>(sample.in_flight)) + kFairnessBytes;
  if (fitting > size_) {
    size_ = std::min(fitting, kMaxBytes);
  } else if (gain < 1) {
    // A sample takes away no more than its own bytes, so one pause of the receiver does not close the window.
    const auto excess = static_cast<std::size_t>((1 - gain) * static_cast<double>(sample.bytes));
    size_ = std::max({size_ - std::min(size_, excess), fitting, kMinBytes});
  }
}

namespace {

// How long a link counts as congested after its last progress. A full line loses packets, and TCP needs
// about this long to recover from a lost retransmission.
constexpr int kCongestedQueueDelays = 30;
// With a round trip of this many, one lost packet can delay a heartbeat by a whole election timeout.
constexpr int kSlowRoundTripQueueDelays = 4;
// This much, sent at once, can hold up heartbeats on a link that has become thin since the window grew.
constexpr std::size_t kLargeBurstBytes = 256 << 10;
// The first piece of such a burst. It fits one packet, so the receiver learns of the backlog at once.
constexpr std::size_t kAnnouncingPieceBytes = 1 << 10;

}  // namespace

void StreamPacer::Fill(Frame& frame, Clock::time_point now) {
  owes_receipt_ = false;
  frame.pacing.received = std::exchange(receipt_, 0);
  frame.pacing.congested = std::exchange(reports_congestion_, false);
  const std::size_t bytes = FillMessages(frame);
  if (bytes == 0) return;
  if (window_.in_flight() == 0) last_delivery_ = now;
  frame.pacing.wants_receipt = window_.OnSent(bytes, now);
  frame.pacing.sent = window_.sent();
  frame.pacing.backlog = backlog_bytes() > 0;
}

std::size_t StreamPacer::FillMessages(Frame& frame) {
  std::size_t limit = std::min(window_.piece_bytes(), kMaxPieceBytes);
  const std::size_t queued = queue_.bulk_bytes();
  if (window_.is_open() && splitter_.remaining() == 0 && queued <= limit) {
    frame.messages = queue_.Take(2 * kMaxPieceBytes);
    return queued - queue_.bulk_bytes();
  }
  frame.messages = queue_.TakeControl(kMaxPieceBytes);
  if (!window_.is_open()) return 0;
  if (splitter_.remaining() == 0) {
    std::vector<PeerMessage> bulk = queue_.TakeBulk(limit);
    if (const std::size_t bytes = queued - queue_.bulk_bytes(); bytes <= limit) {
      std::ranges::move(bulk, std::back_inserter(frame.messages));
      return bytes;
    }
    splitter_.Begin(std::move(bulk));
    if (splitter_.remaining() >= kLargeBurstBytes) limit = kAnnouncingPieceBytes;
  }
  const std::size_t bytes = std::min(limit, splitter_.remaining());
  frame.piece = splitter_.Take(bytes);
  return bytes;
}

// The receiver of bulk data tells the sender that a backlog moves. To the sender it looks the same behind a
// thin line as behind a dead peer, and only the first may go on delaying an election.
bool StreamPacer::OnReceived(const Frame::Pacing& pacing, Clock::time_point now) {
  const bool was_open = window_.is_open();
  window_.OnReceipt(pacing.received, now);
  if (pacing.received != 0) last_delivery_ = now;
  bool congested = pacing.congested;
  if (pacing.sent != 0) {
    receipt_ = pacing.sent;
    if (peer_backlog_since_ && now - *peer_backlog_since_ >= queue_delay_)
      congested = reports_congestion_ = true;
    owes_receipt_ |= pacing.wants_receipt || reports_congestion_;
    peer_backlog_since_ = pacing.backlog ? std::optional(peer_backlog_since_.value_or(now)) : std::nullopt;
  }
  if (congested) congested_until_ = now + kCongestedQueueDelays * queue_delay_;
  return owes_receipt_ || (!was_open && window_.is_open());
}

// A line can also be full of other traffic, which only the round trip shows.
void StreamPacer::OnRoundTrip(Clock::duration round_trip, Clock::time_point now) {
  if (round_trip >= kSlowRoundTripQueueDelays * queue_delay_)
    congested_until_ = now + kCongestedQueueDelays * queue_delay_;
}

// A burst that overflows the line stalls before it has shown any progress. So both sides give a backlog that
// has just begun as much time as one that has just moved.
bool StreamPacer::IsCongested(Clock::time_point now) const {
  const auto is_recent_stall = [&](Clock::time_point since) {
    return now - since >= queue_delay_ && now - since < kCongestedQueueDelays * queue_delay_;
  };
  return now < congested_until_ || (peer_backlog_since_ && is_recent_stall(*peer_backlog_since_)) ||
         (window_.in_flight() >= kLargeBurstBytes && is_recent_stall(last_delivery_));
}

// Two windows keep the line busy until the replica's next turn, and let the window double.
std::size_t StreamPacer::budget() const {
  const std::size_t limit = 2 * window_.size();
  return limit - std::min(limit, backlog_bytes());
}

}  // namespace cairn::raft
