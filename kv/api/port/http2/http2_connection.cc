#include "kv/api/port/http2/http2_connection.h"

#include <algorithm>
#include <span>
#include <utility>

#include "kv/api/port/http/http_server.h"
#include "kv/api/port/http2/grpc_framing.h"
#include "kv/api/port/http2/grpc_stream.h"
#include "kv/api/port/http2/http_stream.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// A turn ends after 128 small requests, or as many bytes.
constexpr std::size_t kTurnCost = raft::CostOf(0, 128);
constexpr int kWritesPerTurn = 4;
// A client is not read while this many frames wait for it.
constexpr std::size_t kMaxUnsentFrames = 1024;
// Up to this size, a head that is too large fails only its request.
constexpr std::size_t kMaxDecodedHeadBytes = 4 * RequestHead::kMaxBytes;

constexpr std::chrono::seconds kLastResponsesTimeout{30};
constexpr std::chrono::seconds kGoawayReadTimeout{1};
// Without a call, the gRPC library may read its connection only every 5 s.
constexpr std::chrono::milliseconds kIdlePeerKeepalive{30'000};
constexpr std::string_view kGoawayPing = "shutdown";
constexpr std::string_view kWindowPing = "estimate";
constexpr std::size_t kSlowUploadBytes = 32 << 10;
constexpr std::size_t kFrameHeaderBytes = 9;

std::string_view AsText(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}
const std::uint8_t* AsOctets(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}
Http2Connection& ConnectionAt(void* user_data) { return *static_cast<Http2Connection*>(user_data); }

bool CarriesStream(const nghttp2_frame_hd& frame) {
  return frame.type == NGHTTP2_HEADERS || frame.type == NGHTTP2_DATA;
}
bool EndsStream(const nghttp2_frame_hd& frame) {
  return CarriesStream(frame) && (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

raft::Priority PriorityOf(std::string_view path, const Http2Port& port) {
  if (port.is_for_peers()) return raft::Priority::kOrdinary;
  const HttpServerOptions& http = port.http->options();
  if (const Method* const method = port.methods->Find(path)) return method->priority();
  return http.is_urgent && http.is_urgent(path.substr(0, path.find('?'))) ? raft::Priority::kUrgent
                                                                          : raft::Priority::kOrdinary;
}

}  // namespace

const nghttp2_session_callbacks& Http2Connection::Callbacks() {
  using Octets = const std::uint8_t*;
  static const nghttp2_session_callbacks* const callbacks = [] {
    nghttp2_session_callbacks* made = nullptr;
    const int result = nghttp2_session_callbacks_new(&made);
    CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
    nghttp2_session_callbacks_set_on_begin_frame_callback(
        made, [](nghttp2_session*, const nghttp2_frame_hd* frame, void* self) {
          ConnectionAt(self).CountFrame(*frame);
          return 0;
        });
    nghttp2_session_callbacks_set_on_header_callback(
        made, [](nghttp2_session*, const nghttp2_frame*, Octets name, std::size_t name_size, Octets value,
                 std::size_t value_size, std::uint8_t, void* self) {
          return ConnectionAt(self).OnHeader(AsText(name, name_size), AsText(value, value_size));
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        made, [](nghttp2_session*, std::uint8_t, StreamId id, Octets bytes, std::size_t size, void* self) {
          ConnectionAt(self).OnData(id, AsText(bytes, size));
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        made, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          ConnectionAt(self).OnFrame(*frame);
          return 0;
        });
    nghttp2_session_callbacks_set_send_data_callback(
        made,
        [](nghttp2_session*, nghttp2_frame* frame, Octets header, std::size_t size, nghttp2_data_source*,
           void* self) { return ConnectionAt(self).AppendDataFrame(frame->hd.stream_id, header, size); });
    nghttp2_session_callbacks_set_on_frame_send_callback(
        made, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          ConnectionAt(self).OnFrameSent(frame->hd);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        made, [](nghttp2_session* session, StreamId id, std::uint32_t, void*) {
          if (Http2Stream* const stream = Http2Stream::Find(session, id)) stream->MarkClosed();
          return 0;
        });
    return made;
  }();
  return *callbacks;
}

Http2Connection::Http2Connection(Http2Loop& loop, AcceptedConnection accepted)
    : loop_(loop),
      socket_(std::move(accepted.socket)),
      serves_http_(accepted.serves_http),
      is_for_own_client_(accepted.is_for_own_client),
      first_bytes_(std::move(accepted.first_bytes)),
      client_(ClientConnection::Make(socket_->address(), this)),
      session_(loop.port, loop.buffers, *client_, Callbacks(), this, [this] { Wake(); }),
      // With TLS, etcd serves gRPC through Go's HTTP server, which allows any rate of pings.
      limits_(socket_->has_tls() ? Clock::duration::zero() : loop.port.ping_interval_min),
      window_(loop.port.is_for_peers() ? ConnectionWindow::ForPeer() : ConnectionWindow()),
      close_at_(last_read_ + loop.port.settings_timeout) {
  client_->certificate = socket_->CertificateUser();
  ++loop.port.connections;
}

// --- Frames ---

void Http2Connection::CountFrame(const nghttp2_frame_hd& frame) {
  if (frame.type == NGHTTP2_HEADERS) {
    head_.Clear();
    CheckStreamId(frame.stream_id);
  }
  if (frame.type == NGHTTP2_RST_STREAM && !limits_.AllowReset(last_read_)) violation_ = "too_many_resets";
  if (frame.type == NGHTTP2_SETTINGS) {
    if (!limits_.AllowSettings(last_read_)) violation_ = "too_many_settings";
  } else if (frame.type == NGHTTP2_PRIORITY || (frame.length == 0 && !EndsStream(frame))) {
    if (!limits_.AllowEmptyFrame(last_read_)) violation_ = "too_many_empty_frames";
  }
}

// RFC 9113 §5.1.1. nghttp2 would ignore a request that reuses an ID, and its client would wait forever.
void Http2Connection::CheckStreamId(StreamId id) {
  if (id > highest_opened_ || id <= highest_reset_ || last_stream_chosen_) return;
  if (nghttp2_session_get_stream_remote_close(session_.get(), id) < 0)
    nghttp2_session_terminate_session(session_.get(), NGHTTP2_PROTOCOL_ERROR);
}

int Http2Connection::OnHeader(std::string_view name, std::string_view value) {
  head_.Add(name, value);
  if (head_.bytes() > kMaxDecodedHeadBytes) violation_ = "headers_too_large";
  return violation_.empty() ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

void Http2Connection::OnData(StreamId id, std::string_view bytes) {
  session_.received_bytes += bytes.size();
  if (Http2Stream* const stream = Http2Stream::Find(session_.get(), id)) stream->OnData(bytes);
}

void Http2Connection::OnFrame(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_SETTINGS) return OnSettings(frame.settings);
  if (frame.hd.type == NGHTTP2_PING) return OnPing(frame.ping);
  if (!CarriesStream(frame.hd)) return;
  const bool opens = frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
  if (opens) OpenStream(frame.hd.stream_id);
  const bool bad_trailers = frame.hd.type == NGHTTP2_HEADERS && !opens &&
                            (!EndsStream(frame.hd) || head_.IsMalformed(RequestHead::Kind::kTrailers));
  head_.Clear();
  Http2Stream* const stream = Http2Stream::Find(session_.get(), frame.hd.stream_id);
  if (stream == nullptr) return;
  if (bad_trailers) return stream->Reset(NGHTTP2_PROTOCOL_ERROR);
  if (EndsStream(frame.hd)) stream->EndInput();
  stream->ScheduleInput();
}

void Http2Connection::OnPing(const nghttp2_ping& ping) {
  const std::string_view text = AsText(ping.opaque_data, sizeof(ping.opaque_data));
  if ((ping.hd.flags & NGHTTP2_FLAG_ACK) == 0) {
    if (!limits_.AllowPing(last_read_)) violation_ = "too_many_pings";  // Clients look for this text.
  } else if (text == kWindowPing) {
    window_.OnPingResponse(UnreturnedBytes(), last_read_);
  } else if (text == kGoawayPing && std::exchange(awaits_goaway_ack_, false)) {
    SubmitGoaway(NGHTTP2_NO_ERROR, "");
  }
}

void Http2Connection::OpenStream(StreamId id) {
  highest_opened_ = id;
  is_held_ = false;
  const auto reject = [&](std::uint32_t code) {
    nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, id, code);
  };
  // nghttp2 1.52 opens streams until the GOAWAY is written. Their client retries them, so they must not run.
  if (last_stream_chosen_) return reject(NGHTTP2_REFUSED_STREAM);
  const bool is_grpc = IsGrpcContentType(head_.Find("content-type")) && head_.Find(":method") == "POST";
  if (!is_grpc && loop_.port.is_for_peers()) return reject(NGHTTP2_PROTOCOL_ERROR);
  if (head_.IsMalformed(is_grpc ? RequestHead::Kind::kGrpc : RequestHead::Kind::kHttp))
    return reject(NGHTTP2_PROTOCOL_ERROR);
  if (session_.IsOverBudget() && session_.IsOverBudget(PriorityOf(head_.Find(":path"), loop_.port))) {
    session_.CountRejection();
    return reject(NGHTTP2_REFUSED_STREAM);
  }
  if (is_grpc) {
    had_grpc_ = true;
    streams_.emplace(id, MakeGrpcStream(session_, id, head_, client_, loop_.receiver));
  } else {
    const HttpStreamOrigin origin{.loop = loop_.events, .client = *client_, .serves_http = serves_http_};
    had_http_ = true;
    streams_.emplace(id, MakeHttpStream(session_, id, head_, origin));
  }
}

int Http2Connection::AppendDataFrame(StreamId id, const std::uint8_t* header, std::size_t bytes) {
  Http2Stream* const stream = Http2Stream::Find(session_.get(), id);
  CAIRN_ASSERT(stream != nullptr, "stream {} has just offered this frame", id);
  loop_.output += AsText(header, kFrameHeaderBytes);
  stream->MoveOutputTo(loop_.output, bytes);
  return loop_.output.size() < Socket::kWriteBytes ? 0 : NGHTTP2_ERR_PAUSE;
}

void Http2Connection::OnFrameSent(const nghttp2_frame_hd& frame) {
  if (CarriesStream(frame)) limits_.OnResponseSent();
  if (frame.type == NGHTTP2_RST_STREAM) highest_reset_ = std::max(highest_reset_, frame.stream_id);
  // nghttp2 sends pings first, so this one must not be queued together with the GOAWAY.
  if (frame.type == NGHTTP2_GOAWAY && awaits_goaway_ack_)
    nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, AsOctets(kGoawayPing));
  if (!EndsStream(frame)) return;
  if (Http2Stream* const stream = Http2Stream::Find(session_.get(), frame.stream_id)) stream->OnEndSent();
}

// --- While the member starts ---

void Http2Connection::OnSettings(const nghttp2_settings& settings) {
  if (std::exchange(has_settings_, true)) return;
  for (const auto& [id, value] : std::span(settings.iv, settings.niv))
    client_->is_own_client |= id == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE && value == kOwnClientTableSize;
  if (client_->is_own_client) is_held_ = may_send_away_ = false;
  loop_.holds_handshakes |= is_held_;
}

// A member without a leader completes handshakes. If it then has to catch up, those clients reconnect once.
void Http2Connection::HoldOrEnd() {
  if (std::exchange(client_->should_reconnect, false)) return BeginGoaway();
  if (!has_settings_ || (!is_held_ && !may_send_away_)) return;
  if (!loop_.port.holds_handshakes()) {
    may_send_away_ = true;
    if (std::exchange(is_held_, false)) Wake();
  } else if (is_held_) {
    loop_.holds_handshakes = true;
  } else {
    may_send_away_ = false;
    BeginGoaway();
  }
}

// --- Turns ---

void Http2Connection::Wake() {
  if (!closed() && !std::exchange(has_turn_, true)) loop_.turns.push_back(shared_from_this());
}

void Http2Connection::TakeTurn() {
  if (socket_->failed()) return Close();
  Receive();
  if (state_ == State::kOpen) Send();
  DestroyClosedStreams();
  if (socket_->failed()) return Close();
  has_turn_ = false;
  AwaitSocket();
  if (MayRead() || has_more_output_ || !session_.readable.empty() || !session_.written.empty()) Wake();
}

bool Http2Connection::MayRead() const {
  return readable_ && (state_ != State::kOpen ||
                       nghttp2_session_get_outbound_queue_size(session_.get()) < kMaxUnsentFrames);
}

Http2Stream* Http2Connection::TakeNext(std::deque<StreamId>& queue) {
  const StreamId id = queue.front();
  queue.pop_front();
  return Http2Stream::Find(session_.get(), id);
}

// The socket is read only when all that came before is delivered.
void Http2Connection::Receive() {
  if (!first_bytes_.empty()) Parse(std::exchange(first_bytes_, {}));
  for (std::size_t cost = 0; cost < kTurnCost && !closed();) {
    if (!session_.readable.empty()) {
      Http2Stream* const stream = TakeNext(session_.readable);
      cost += raft::CostOf(stream != nullptr ? stream->DeliverInput() : 0, 1);
      continue;
    }
    if (!MayRead()) return;
    const std::string_view bytes = ReadSome();
    cost += raft::CostOf(bytes.size(), 1);
    Parse(bytes);
  }
}

std::string_view Http2Connection::ReadSome() {
  const ReadResult read = socket_->Read(loop_.input);
  if (read.closed()) Close();
  // After a short read the loop reports any more input, which saves a system call.
  readable_ = read.bytes >= loop_.input.size() / 2 || socket_->has_buffered_input();
  return {loop_.input.data(), read.bytes};
}

void Http2Connection::Parse(std::string_view bytes) {
  if (bytes.empty()) return;
  last_read_ = Clock::now();
  if (state_ != State::kOpen) return;
  ssize_t result = 0;
  const std::size_t resets = early_resets_.Pass(bytes, [&](std::string_view part) {
    if (result >= 0 && !part.empty())
      result = nghttp2_session_mem_recv(session_.get(), AsOctets(part), part.size());
  });
  for (std::size_t i = 0; i < resets; ++i) {
    if (!limits_.AllowReset(last_read_)) violation_ = "too_many_resets";
  }
  if (has_settings_ && is_for_own_client_ && !client_->is_own_client) return Close();
  if (has_settings_) close_at_ = Clock::time_point::max();
  if (result >= 0 && violation_.empty()) return ReturnWindow();
  if (result >= 0) {
    SubmitGoaway(NGHTTP2_ENHANCE_YOUR_CALM, violation_);
    WriteBatch();
  }
  last_stream_chosen_ = true;  // A session that has failed must not be used for another GOAWAY.
  Linger(kGoawayReadTimeout);
}

std::size_t Http2Connection::UnreturnedBytes() const {
  return static_cast<std::size_t>(nghttp2_session_get_effective_recv_data_length(session_.get()));
}

// On arrival: only streams apply backpressure, so that one cannot block the others.
void Http2Connection::ReturnWindow() {
  const auto [increment, ping] = window_.OnReceived(UnreturnedBytes(), streams_.size(), last_read_);
  if (ping) nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, AsOctets(kWindowPing));
  if (increment > 0)
    nghttp2_submit_window_update(session_.get(), NGHTTP2_FLAG_NONE, 0, static_cast<std::int32_t>(increment));
}

bool Http2Connection::MayWrite() const { return !is_held_ && !loop_.output_held && !socket_->blocked(); }

void Http2Connection::Send() {
  DeliverWritten();
  has_more_output_ = MayWrite();
  for (int i = 0; i < kWritesPerTurn && has_more_output_; ++i) has_more_output_ = WriteBatch();
  DestroyClosedStreams();
  if (state_ != State::kOpen) return;
  if (nghttp2_session_want_write(session_.get()) != 0) {
    has_more_output_ = MayWrite();
  } else if (nghttp2_session_want_read(session_.get()) == 0) {
    Linger(kLastResponsesTimeout);
  }
}

bool Http2Connection::WriteBatch() {
  std::string& output = loop_.output;
  output.clear();
  while (output.size() < Socket::kWriteBytes) {
    const std::uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_.get(), &frame);
    if (size < 0) {
      Close();
      return false;
    }
    if (size > 0) {
      output += AsText(frame, static_cast<std::size_t>(size));
      continue;
    }
    if (!session_.MaybeBeginRound() && session_.written.empty()) break;
    DeliverWritten();
  }
  socket_->Write(output);
  return output.size() >= Socket::kWriteBytes && !socket_->blocked() && !socket_->failed();
}

void Http2Connection::DeliverWritten() {
  while (!session_.written.empty()) {
    if (Http2Stream* const stream = TakeNext(session_.written)) stream->DeliverWritten();
  }
}

void Http2Connection::AwaitSocket() {
  if (!readable_ && !std::exchange(awaits_readable_, true)) {
    socket_->AwaitReadable([self = shared_from_this()] {
      self->awaits_readable_ = false;
      self->readable_ = true;
      self->Wake();
    });
  }
  if (socket_->blocked() && !std::exchange(awaits_flush_, true)) {
    socket_->AwaitFlushed([self = shared_from_this()] {
      self->awaits_flush_ = false;
      self->Wake();
    });
  }
}

void Http2Connection::Tick(Clock::time_point now) {
  if (now >= close_at_) return Close();
  if (state_ != State::kOpen) return;
  HoldOrEnd();
  session_.PublishMemory();  // The session's buffers may have moved to files.
  // gRPC pings a server from which it reads nothing for 2 s. Behind a large message that ping
  // would time out on a thin link, so a slow upload gets its window back early.
  if (loop_.port.is_for_peers() && UnreturnedBytes() >= kSlowUploadBytes) {
    nghttp2_submit_window_update(session_.get(), NGHTTP2_FLAG_NONE, 0,
                                 static_cast<std::int32_t>(UnreturnedBytes()));
    Wake();
  }
  const bool is_idle_peer = loop_.port.is_for_peers() && streams_.empty();
  const auto interval = is_idle_peer ? kIdlePeerKeepalive : loop_.port.keepalive_interval;
  const auto timeout = is_idle_peer ? kIdlePeerKeepalive : loop_.port.keepalive_timeout;
  if (now - last_read_ >= interval && close_at_ == Clock::time_point::max()) {
    nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, nullptr);
    close_at_ = std::max(now, Clock::now()) + timeout;
    Wake();
  }
  if (now < session_.earliest_deadline) return;
  session_.earliest_deadline = Clock::time_point::max();
  for (const auto& [id, stream] : streams_) stream->CheckDeadline(now);
}

// --- Closing ---

// RFC 9113 §6.8: the first GOAWAY allows every stream, and the second follows a round trip later.
void Http2Connection::BeginGoaway() {
  // A shutdown ends the hold. A connection that stays held has no calls to move.
  if (has_settings_ && !loop_.port.holds_handshakes()) is_held_ = false;
  if (state_ != State::kOpen || is_held_) return;
  if (!last_stream_chosen_ && !std::exchange(awaits_goaway_ack_, true))
    nghttp2_submit_shutdown_notice(session_.get());
  Wake();
}

bool Http2Connection::IsBusy(Clock::time_point idle_since) const {
  if (closed() || socket_->PollStalled()) return false;
  return !streams_.empty() || last_read_ > idle_since || socket_->UndeliveredBytes() > 0;
}

void Http2Connection::CloseIdle() { Linger(kGoawayReadTimeout); }

void Http2Connection::SubmitGoaway(std::uint32_t error_code, std::string_view reason) {
  last_stream_chosen_ = true;
  nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_.get()), error_code, AsOctets(reason),
                        reason.size());
}

void Http2Connection::DestroyClosedStreams() {
  while (!session_.closed.empty()) {
    const auto entry = streams_.extract(session_.closed.back());
    session_.closed.pop_back();
    entry.mapped()->OnClosed();
  }
  session_.PublishMemory();
}

void Http2Connection::CloseStreams() {
  for (const auto& [id, stream] : streams_) stream->MarkClosed();
  DestroyClosedStreams();
  session_.readable.clear();
  session_.written.clear();
  has_more_output_ = false;
}

// Closing with unread input would reset the connection, and the client could lose responses.
void Http2Connection::Linger(Clock::duration timeout) {
  // An idle client may read this only after it has sent its next request, which it can then retry elsewhere.
  if (state_ == State::kOpen && !last_stream_chosen_ && nghttp2_session_want_read(session_.get()) != 0) {
    awaits_goaway_ack_ = false;
    SubmitGoaway(NGHTTP2_NO_ERROR, "");
    WriteBatch();
  }
  if (state_ != State::kOpen) return;
  state_ = State::kLingering;
  close_at_ = Clock::now() + timeout;
  CloseStreams();
  socket_->EndOutput();
  Wake();
}

void Http2Connection::Close() {
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  CloseStreams();
  socket_->Close();
  --loop_.port.connections;
}

}  // namespace cairn::kv::api
