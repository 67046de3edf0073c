#pragma once

#include <array>
#include <deque>
#include <memory>
#include <unordered_map>

#include "kv/api/port/http2/flow_control.h"
#include "kv/api/port/http2/frame_limits.h"
#include "kv/api/port/http2/http2_stream.h"
#include "kv/api/port/http2/request_head.h"
#include "kv/api/port/net/socket.h"
#include "kv/api/protocol/call_stream.h"

namespace cairn::kv::api {

class Http2Connection;

// Common to the connections of one loop; outlives them.
struct Http2Loop {
  Http2Port& port;
  EventLoop& events;
  CallReceiver& receiver;
  BufferPool buffers{port.memory_bytes / 2 / port.loops, port.files};
  std::deque<std::shared_ptr<Http2Connection>> turns = {};
  bool output_held = false;
  bool holds_handshakes = false;  // Each tick finds it out anew.
  // Used within a turn, so that an idle connection has no buffers.
  std::array<char, 32 << 10> input = {};
  std::string output = {};
};

// One client connection. Each turn does a bounded amount of work: it reads, passes requests to their streams,
// and writes all that is ready together. Internal to kv/api/port/http2. Used on its loop's thread only.
class Http2Connection : public std::enable_shared_from_this<Http2Connection> {
 public:
  // cairn's client announces this SETTINGS_HEADER_TABLE_SIZE (kv/client/endpoint.cc). Its handshake is never
  // held, since it fails over by itself, and `doctor` must always get through.
  static constexpr std::uint32_t kOwnClientTableSize = 4099;

  using Clock = Http2Session::Clock;

  // REQUIRES: the socket is attached.
  Http2Connection(Http2Loop& loop, AcceptedConnection accepted);

  void Wake();  // Queues the connection for a turn.
  void TakeTurn();
  void Tick(Clock::time_point now);
  // Serves the requests that the client sent before it read the GOAWAY, then closes.
  void BeginGoaway();
  // Whether closing now could fail a request that makes progress.
  [[nodiscard]] bool IsBusy(Clock::time_point idle_since) const;
  // Cancels the streams, and gives the client `timeout` to read what was written.
  void Linger(Clock::duration timeout);
  void Close();
  [[nodiscard]] bool closed() const { return state_ == State::kClosed; }
  // Whether the connection has no stream, and has carried only requests other than gRPC.
  [[nodiscard]] bool is_idle_http() const {
    return state_ == State::kOpen && streams_.empty() && had_http_ && !had_grpc_;
  }
  [[nodiscard]] Clock::time_point last_read() const { return last_read_; }
  void CloseIdle();

 private:
  enum class State : std::uint8_t { kOpen, kLingering, kClosed };
  using StreamId = Http2Session::StreamId;

  static const nghttp2_session_callbacks& Callbacks();
  void CountFrame(const nghttp2_frame_hd& frame);
  int OnHeader(std::string_view name, std::string_view value);
  void OnData(StreamId id, std::string_view bytes);
  void OnFrame(const nghttp2_frame& frame);
  void CheckStreamId(StreamId id);
  void OnPing(const nghttp2_ping& ping);
  void OpenStream(StreamId id);
  int AppendDataFrame(StreamId id, const std::uint8_t* header, std::size_t bytes);
  void OnFrameSent(const nghttp2_frame_hd& frame);

  void OnSettings(const nghttp2_settings& settings);
  void HoldOrEnd();

  void Receive();
  [[nodiscard]] bool MayRead() const;
  std::string_view ReadSome();
  void Parse(std::string_view bytes);
  [[nodiscard]] std::size_t UnreturnedBytes() const;
  void ReturnWindow();
  [[nodiscard]] bool MayWrite() const;
  void Send();
  bool WriteBatch();  // True if more may be ready.
  void DeliverWritten();
  void DestroyClosedStreams();
  void CloseStreams();
  void AwaitSocket();
  void SubmitGoaway(std::uint32_t error_code, std::string_view reason);
  Http2Stream* TakeNext(std::deque<StreamId>& queue);

  Http2Loop& loop_;
  const std::unique_ptr<Socket> socket_;
  const bool serves_http_;
  const bool is_for_own_client_;
  std::string first_bytes_;
  const std::shared_ptr<ClientConnection> client_;
  Http2Session session_;
  std::unordered_map<StreamId, std::unique_ptr<Http2Stream>> streams_;
  RequestHead head_;
  EarlyResetFilter early_resets_;
  FrameLimits limits_;
  ConnectionWindow window_;
  StreamId highest_opened_ = 0;
  StreamId highest_reset_ = 0;  // By us. Up to it, frames for a closed stream may have been in flight.
  std::string_view violation_;  // The limit that the client has exceeded.

  // Nothing is sent. A client that does not wait for the handshake, as proxies do not, ends the hold.
  bool is_held_ = loop_.port.holds_handshakes() || is_for_own_client_;
  bool may_send_away_ = !is_held_;  // It has its handshake from a time when the member held none.

  State state_ = State::kOpen;
  bool has_turn_ = false;  // In the loop's queue, or running.
  bool readable_ = true;
  bool awaits_readable_ = false;
  bool awaits_flush_ = false;
  bool has_more_output_ = false;
  bool had_grpc_ = false;
  bool had_http_ = false;
  bool has_settings_ = false;
  bool awaits_goaway_ack_ = false;
  bool last_stream_chosen_ = false;  // The final GOAWAY is queued or sent.
  Clock::time_point last_read_ = Clock::now();
  Clock::time_point close_at_;  // Waiting for SETTINGS, for a ping's response, or for the client to close.
};

}  // namespace cairn::kv::api
