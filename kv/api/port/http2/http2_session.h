#pragma once

#include <nghttp2/nghttp2.h>

#include <deque>
#include <memory>
#include <vector>

#include "kv/api/port/http2/grant_queue.h"
#include "kv/api/port/http2/http2_port.h"

namespace cairn::kv::api {

// The part of a connection that its streams use: nghttp2's state, the receive window, the memory account, and
// the events that await the connection's turn. Internal to kv/api/port/http2. Used on its loop's thread only.
class Http2Session {
 public:
  using Clock = std::chrono::steady_clock;
  using StreamId = std::int32_t;

  // The window of a stream while its connection is congested. A larger message needs a grant.
  static constexpr std::size_t kSmallWindow = 4 << 10;

  // Queues our SETTINGS. `wake` asks for a turn.
  Http2Session(Http2Port& port, GrantQueue& grants, const nghttp2_session_callbacks& callbacks,
               void* user_data, absl::AnyInvocable<void()> wake);
  ~Http2Session();

  [[nodiscard]] nghttp2_session* get() const { return session_.get(); }
  [[nodiscard]] Http2Port& port() const { return port_; }
  [[nodiscard]] GrantQueue::Share& share() { return share_; }
  void Wake() { wake_(); }

  [[nodiscard]] std::size_t stream_window() const { return stream_window_; }
  void ShrinkWindowIfCongested();
  void RestoreWindowIfRelaxed();

  // A proxy may stop forwarding all streams while one has no window, so that a message that waits for a grant
  // blocks those that have one. After such a stall, every message is granted, and only the memory of the
  // bytes that arrive is limited.
  void OnGrantedData() { stalled_ticks_ = 0; }
  [[nodiscard]] bool DetectStall();  // Each tick. True if the waiting streams should ask again.
  [[nodiscard]] bool grants_everything() const { return unlimited_ticks_ > 0; }

  void ChangeMemory(std::size_t before, std::size_t after) { memory_ += after - before; }
  [[nodiscard]] bool IsOverBudget() const;
  void PublishMemory();

  // Handlers never run inside nghttp2, so their events queue here. A stream is in each at most once.
  std::deque<StreamId> readable;
  std::deque<StreamId> written;
  std::vector<StreamId> closed;

  std::size_t queued_output = 0;                                   // Of all streams.
  Clock::time_point earliest_deadline = Clock::time_point::max();  // No stream has an earlier one.

 private:
  [[nodiscard]] std::size_t FullWindow() const;
  void SetStreamWindow(std::size_t bytes);

  Http2Port& port_;
  GrantQueue::Share share_;
  absl::AnyInvocable<void()> wake_;
  std::unique_ptr<nghttp2_session, decltype(&nghttp2_session_del)> session_{nullptr, &nghttp2_session_del};
  std::size_t stream_window_ = FullWindow();
  int stalled_ticks_ = 0;
  int unlimited_ticks_ = 0;
  std::size_t memory_ = 0;
  std::size_t published_memory_ = 0;
};

}  // namespace cairn::kv::api
