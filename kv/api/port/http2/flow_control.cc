#include "kv/api/port/http2/flow_control.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace cairn::kv::api {
namespace {

// A nearby client's window has to cover the pauses of its threads and ours.
constexpr std::chrono::milliseconds kMinRoundTrip{10};
// Many small requests should fit at once. A client on nghttp2 finishes a request that the window has split
// only when it has no new one to send.
constexpr std::size_t kWindowPerStream = 2 << 10;
constexpr std::size_t kMaxWindowForStreams = 1 << 20;

}  // namespace

ConnectionWindow ConnectionWindow::ForPeer() {
  ConnectionWindow window;
  window.size_ = kMaxBytes;
  window.max_unreturned_ = 1 << 20;
  return window;
}

ConnectionWindow::Update ConnectionWindow::OnReceived(std::size_t unreturned, std::size_t streams,
                                                      Clock::time_point now) {
  if (size_ == announced_ && unreturned < std::min(size_ / 4, max_unreturned_)) return {};
  size_ = std::max(size_, std::min(std::bit_floor(streams) * kWindowPerStream, kMaxWindowForStreams));
  const std::size_t growth = size_ - std::exchange(announced_, size_);
  // The client cannot have filled a window that it has not heard of yet.
  const bool ping = !ping_sent_ && growth == 0 && size_ < kMaxBytes;
  if (ping) {
    ping_sent_ = now;
    returned_since_ping_ = 0;
  }
  returned_since_ping_ += unreturned;
  return {.increment = unreturned + growth, .ping = ping};
}

void ConnectionWindow::OnPingResponse(std::size_t unreturned, Clock::time_point now) {
  if (!ping_sent_) return;
  const auto round_trip =
      std::max<Clock::duration>(now - *std::exchange(ping_sent_, std::nullopt), kMinRoundTrip);
  shortest_round_trip_ = std::min(shortest_round_trip_, round_trip);
  // Time above the shortest round trip was spent in queues, which a larger window would only lengthen.
  const double unqueued = std::chrono::duration<double>(shortest_round_trip_) / round_trip;
  const auto in_flight = static_cast<double>(std::min(returned_since_ping_ + unreturned, size_));
  size_ = std::clamp(static_cast<std::size_t>(2 * in_flight * unqueued), size_, kMaxBytes);
}

bool DeliveryQueue::Entry::TryAdmit(std::size_t bytes) {
  if (state_ == State::kIdle && queue_.admitted_bytes_ >= queue_.limit_) {
    state_ = State::kWaiting;
    bytes_ = bytes;
    position_ = queue_.waiting_.insert(queue_.waiting_.end(), this);
  }
  if (state_ == State::kWaiting) return false;
  state_ = State::kAdmitted;
  queue_.admitted_bytes_ += bytes - std::exchange(bytes_, bytes);
  queue_.AdmitWaiting();
  return true;
}

void DeliveryQueue::Entry::Release() {
  if (state_ == State::kWaiting) queue_.waiting_.erase(position_);
  if (state_ == State::kAdmitted) queue_.admitted_bytes_ -= bytes_;
  state_ = State::kIdle;
  bytes_ = 0;
  queue_.AdmitWaiting();
}

void DeliveryQueue::AdmitWaiting() {
  while (!waiting_.empty() && admitted_bytes_ < limit_) {
    Entry& next = *waiting_.front();
    waiting_.pop_front();
    next.state_ = Entry::State::kAdmitted;
    admitted_bytes_ += next.bytes_;
    next.on_admitted_();
  }
}

}  // namespace cairn::kv::api
