#include "raft/transport/stats.h"

#include <utility>

namespace cairn::raft {
namespace {

constexpr std::chrono::milliseconds kPingInterval{100};
constexpr std::chrono::milliseconds kLostPingTimeout{10'000};

std::uint64_t Microseconds(RoundTripMeter::Clock::duration duration) {
  const auto count = std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
  return count < 0 ? 0 : static_cast<std::uint64_t>(count);
}

}  // namespace

void RoundTripMeter::OnSend(Frame& frame, Clock::time_point now) {
  absl::MutexLock lock(&mu_);
  if (peer_ping_) {
    frame.pong = Frame::Pong{.ping = *peer_ping_, .kept = Microseconds(now - peer_ping_at_)};
    peer_ping_.reset();
  }
  // A ping that replaced an outstanding one would keep longer round trips from ever being measured.
  if (last_ping_ && now - *last_ping_ < (outstanding_ ? kLostPingTimeout : kPingInterval)) return;
  last_ping_ = now;
  outstanding_ = Microseconds(now.time_since_epoch());
  frame.ping = outstanding_;
}

std::optional<RoundTripMeter::Clock::duration> RoundTripMeter::OnReceive(const Frame& frame,
                                                                         Clock::time_point now) {
  if (!frame.ping && !frame.pong) return std::nullopt;
  absl::MutexLock lock(&mu_);
  if (frame.ping) {
    peer_ping_ = frame.ping;
    peer_ping_at_ = now;
  }
  if (!frame.pong || frame.pong->ping != outstanding_) return std::nullopt;
  const std::uint64_t elapsed =
      Microseconds(now.time_since_epoch()) - *std::exchange(outstanding_, std::nullopt);
  const std::uint64_t round_trip = elapsed - std::min(elapsed, frame.pong->kept);
  Count(round_trip);
  return std::chrono::microseconds(round_trip);
}

void RoundTripMeter::Restart() {
  absl::MutexLock lock(&mu_);
  last_ping_.reset();
  outstanding_.reset();
  peer_ping_.reset();
}

void RoundTripMeter::Count(std::uint64_t microseconds) {
  std::size_t bucket = 0;
  auto bound = static_cast<std::uint64_t>(RoundTripHistogram::kFirstBound.count());
  while (microseconds > bound && bucket + 1 < RoundTripHistogram::kBuckets) {
    bound *= 2;
    ++bucket;
  }
  ++histogram_.counts[bucket];
  histogram_.sum_microseconds += microseconds;
}

RoundTripHistogram RoundTripMeter::histogram() const {
  absl::MutexLock lock(&mu_);
  return histogram_;
}

}  // namespace cairn::raft
