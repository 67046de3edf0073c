#pragma once

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <deque>
#include <memory>
#include <vector>

#include "kv/api/port/http2/buffer_pool.h"
#include "kv/api/port/http2/flow_control.h"
#include "kv/api/protocol/call_stream.h"

namespace cairn::kv::api {

// The part of a connection that its streams use: nghttp2's state, the receive window, the memory account, and
// the events that await the connection's turn. Internal to kv/api/port/http2. Used on its loop's thread only.
class Http2Session {
 public:
  using Clock = std::chrono::steady_clock;
  using StreamId = std::int32_t;

  // Queues our SETTINGS. `wake` asks for a turn.
  Http2Session(Http2Port& port, BufferPool& buffers, const ClientConnection& client,
               const nghttp2_session_callbacks& callbacks, void* user_data, absl::AnyInvocable<void()> wake);
  ~Http2Session();

  [[nodiscard]] nghttp2_session* get() const { return session_.get(); }
  [[nodiscard]] Http2Port& port() const { return port_; }
  [[nodiscard]] BufferPool& buffers() { return buffers_; }
  [[nodiscard]] DeliveryQueue& deliveries() { return deliveries_; }
  void Wake() { wake_(); }
  [[nodiscard]] SendRounds& rounds() { return rounds_; }
  // Does so if nghttp2 has nothing to send. Returns whether streams have waited for it.
  bool MaybeBeginRound();

  // The initial window. It never changes, because clients do not apply a change at the moment they
  // acknowledge it.
  [[nodiscard]] std::size_t stream_window() const;

  void ChangeMemory(std::size_t before, std::size_t after) { memory_ += after - before; }
  [[nodiscard]] bool IsOverBudget(raft::Priority priority = raft::Priority::kOrdinary) const;
  void CountRejection() const;
  void PublishMemory();

  // Handlers never run inside nghttp2, so their events queue here. A stream is in each at most once.
  std::deque<StreamId> readable;
  std::deque<StreamId> written;
  std::vector<StreamId> closed;

  std::uint64_t received_bytes = 0;                                // Of all streams.
  std::size_t queued_output = 0;                                   // Of all streams.
  Clock::time_point earliest_deadline = Clock::time_point::max();  // No stream has an earlier one.

 private:
  Http2Port& port_;
  BufferPool& buffers_;
  const ClientConnection& client_;
  DeliveryQueue deliveries_;
  SendRounds rounds_;
  absl::AnyInvocable<void()> wake_;
  std::unique_ptr<nghttp2_session, decltype(&nghttp2_session_del)> session_{nullptr, &nghttp2_session_del};
  std::size_t memory_ = 0;
  std::size_t published_memory_ = 0;
};

}  // namespace cairn::kv::api
