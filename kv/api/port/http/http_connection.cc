#include "kv/api/port/http/http_connection.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <utility>

#include "kv/api/port/http/websocket_connection.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kHttpReadBytes = 16 << 10;
constexpr std::size_t kMaxDiscardedBodyBytes = 64 << 10;
constexpr std::size_t kWriteProgressBytes = 1 << 20;  // Restarts the write timeout.
constexpr std::chrono::seconds kHttpLingerTimeout{2};
constexpr std::chrono::milliseconds kDisconnectPollInterval{250};

}  // namespace

void HttpConnection::Start(AcceptedConnection accepted) {
  socket_ = std::move(accepted.socket);
  if (!socket_->Attach(shared_.loop)) return;
  position_ = shared_.table.Insert(shared_from_this());
  input_ = std::move(accepted.first_bytes);
  SetTimeout(shared_.options.read_deadline);
  ProcessInput();
}

void HttpConnection::Refuse(std::unique_ptr<Socket> socket, std::string bytes) {
  Start({.socket = std::move(socket)});
  if (socket_->failed()) return;
  StartFinishing();
  output_.push_back(Bytes::Own(std::move(bytes)));
  Flush();
}

void HttpConnection::Close() {
  if (state_ == State::kIdle && socket_ != nullptr) socket_->EndOutput();  // TLS clients expect close_notify.
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  const auto self = shared_from_this();  // The table may hold the last reference.
  shared_.table.Remove(position_);
  body_.Free();
  keep_.reset();
  if (socket_ != nullptr) socket_->Close();
  timeout_.cancel();
  poll_.cancel();
  if (on_disconnect_) std::exchange(on_disconnect_, nullptr)();
}

// Closing early sends the next request elsewhere while this member could still serve it. A busy client gets
// the time for one more, since it might not see the close before it sends.
void HttpConnection::OnDrain() {
  constexpr std::chrono::milliseconds kIdleTimeout{700};  // No usual period of requests.
  if (state_ != State::kIdle) return;
  SetTimeout(
      std::chrono::ceil<std::chrono::milliseconds>(last_response_ + kIdleTimeout - EventLoop::Clock::now()));
}

// Waits for readiness instead of starting a read, so that an idle connection needs no buffer.
void HttpConnection::AwaitReadable() {
  if (std::exchange(awaiting_readable_, true)) return;
  socket_->AwaitReadable([self = shared_from_this()] {
    self->awaiting_readable_ = false;
    if (self->state_ == State::kClosed || self->socket_->failed()) return self->Close();
    self->OnReadable();
  });
}

void HttpConnection::OnReadable() {
  if (on_body_) return ReadOpenBody();
  if (taken_over_ || state_ == State::kStreaming) return CheckForDisconnect();
  if (!IsReading() && state_ != State::kLingering) return;  // OnFlushed() resumes reading.
  if (state_ == State::kReadingBody && !shared_.bodies.MayGrow(body_)) {
    SetTimeout(shared_.options.body_deadline);  // The delay is not the client's.
    return PollAfter(HttpBodyBudget::kPollInterval);
  }
  std::array<char, kHttpReadBytes> buffer;
  const ReadResult read = socket_->Read(buffer);
  if (read.closed()) return Close();
  if (read.bytes == 0 || state_ == State::kLingering) return AwaitReadable();
  input_.append(buffer.data(), read.bytes);
  ProcessInput();
}

// A half-close counts as a disconnect, as in Go's HTTP server.
void HttpConnection::CheckForDisconnect() {
  pollfd status{.fd = socket_->descriptor(), .events = POLLIN | POLLRDHUP, .revents = 0};
  if (::poll(&status, 1, 0) <= 0 && !socket_->has_buffered_input()) return AwaitReadable();
  if ((status.revents & ~POLLIN) != 0) return Close();
  // Pipelined input keeps the socket readable, and Asio cannot wait for a disconnect alone.
  PollAfter(kDisconnectPollInterval);
}

void HttpConnection::PollAfter(std::chrono::milliseconds pause) {
  poll_.expires_after(pause);
  poll_.async_wait([self = shared_from_this()](const ErrorCode& error) {
    if (!error && self->state_ != State::kClosed) self->AwaitReadable();
  });
}

void HttpConnection::ProcessInput() {
  if (state_ != State::kReadingBody) ReadHead();
  if (state_ == State::kClosed) return;
  if (state_ == State::kReadingBody) ReadBody();
  if (input_.empty()) input_.shrink_to_fit();
  if (IsReading()) AwaitReadable();
  UpdateTable();
}

void HttpConnection::ReadHead() {
  const std::size_t discarded = std::min(discard_bytes_, input_.size());
  input_.erase(0, discarded);
  discard_bytes_ -= discarded;
  if (input_.empty()) return;
  if (!parser_) parser_.emplace();
  const HttpParser::Result result = parser_->ParseHead(input_);
  if (result == HttpParser::Result::kMore) {
    if (input_.empty()) return parser_.reset();  // Empty lines do not begin a request.
    if (std::exchange(state_, State::kReadingHead) == State::kIdle) SetTimeout(shared_.options.read_deadline);
    return;
  }
  ++request_number_;
  response_ = {.head_only = parser_->is_head_method()};
  if (result == HttpParser::Result::kBad) return Reject(parser_->error_status());
  parser_->request().client = socket_->address();
  parser_->request().certificate = socket_->CertificateUser();
  StartRequest();
}

void HttpConnection::StartRequest() {
  const HttpServerOptions& options = shared_.options;
  const HttpRequest& request = parser_->request();
  if (const int status = options.access.Rejection(request)) return Reject(status);
  response_.http_1_1 = request.http_1_1;
  response_.keep_alive = request.keep_alive;
  response_.allowed_origin = options.access.AllowedOrigin(request);
  const bool awaits_continue =
      request.expects_continue && (request.chunked || input_.size() < request.body_bytes);
  if (!options.keeps_body || !options.keeps_body(request)) {
    if (request.chunked) return Reject(411);
    if (request.body_bytes > kMaxDiscardedBodyBytes) return Reject(413);
    // The client may or may not send the body now, so the start of the next request is unknown.
    if (awaits_continue) response_.keep_alive = false;
    discard_bytes_ = request.body_bytes;
    return CallHandler();
  }
  if (AsksForWebSocket(request)) return Upgrade();
  if (request.body_bytes > options.max_body_bytes) return RejectBody();
  state_ = State::kReadingBody;
  SetTimeout(options.body_deadline);
  if (awaits_continue) {
    output_.push_back({.owner = nullptr, .view = "HTTP/1.1 100 Continue\r\n\r\n"});
    WriteSome();
  }
}

void HttpConnection::Upgrade() {
  AcceptedConnection connection{.socket = std::move(socket_), .first_bytes = std::move(input_)};
  Close();
  ServeWebSocket(shared_, std::move(connection), std::move(parser_->request()));
}

void HttpConnection::ReadBody() {
  const HttpParser::Result result = parser_->ParseBody(input_, body_.bytes, shared_.options.max_body_bytes);
  if (result == HttpParser::Result::kBad) return Reject(parser_->error_status());
  if (result == HttpParser::Result::kBodyTooLarge) return RejectBody();
  shared_.bodies.Count(body_);
  HttpRequest& request = parser_->request();
  request.open_body = result == HttpParser::Result::kMore && request.chunked &&
                      shared_.options.streams_body && shared_.options.streams_body(request);
  if (result == HttpParser::Result::kDone || request.open_body) CallHandler();
}

void HttpConnection::Read(absl::AnyInvocable<void(HttpBody)>&& on_body) {
  if (!parser_ || (state_ != State::kHandling && state_ != State::kStreaming)) return;
  on_body_ = std::move(on_body);
  AwaitReadable();
}

void HttpConnection::ReadOpenBody() {
  std::array<char, HttpBody::kPieceBytes> buffer;
  const ReadResult read = socket_->Read(buffer);
  if (read.closed()) return Close();
  input_.append(buffer.data(), read.bytes);
  HttpBody piece;
  const HttpParser::Result result = parser_->ParseBody(input_, piece.bytes, kMaxHttpBodyBytes);
  piece.last = result == HttpParser::Result::kDone;
  if (!piece.last && result != HttpParser::Result::kMore) return Close();
  if (piece.last) parser_.reset();
  if (piece.last || !piece.bytes.empty()) std::exchange(on_body_, nullptr)(std::move(piece));
  AwaitReadable();
}

void HttpConnection::Reject(int status) {
  response_.keep_alive = false;
  parser_.reset();
  body_.Free();
  state_ = State::kHandling;
  Respond(HttpRejection(status));
}

void HttpConnection::RejectBody() {
  response_.keep_alive = false;
  body_.Free();
  body_.too_large = true;
  CallHandler();
}

void HttpConnection::CallHandler() {
  state_ = State::kHandling;
  SetTimeout(shared_.options.handler_deadline);
  shared_.handler(parser_->request(), std::exchange(body_, {}),
                  HttpExchange(shared_.loop.inbox(), weak_from_this(), request_number_));
  if (!parser_->request().open_body) parser_.reset();
}

void HttpConnection::TakeOver(absl::AnyInvocable<void()> on_disconnect) {
  CAIRN_ASSERT(state_ == State::kHandling, "taken over outside the handler");
  CAIRN_ASSERT(!taken_over_, "taken over twice");
  taken_over_ = true;
  on_disconnect_ = std::move(on_disconnect);
  ClearTimeout();
  AwaitReadable();
}

void HttpConnection::Respond(HttpResponse response) {
  if (state_ != State::kHandling) return;
  StartFinishing();
  if (shared_.draining) response_.keep_alive = false;
  keep_ = std::move(response.keep);
  output_.push_back(Bytes::Own(EncodeHttpHead(response, HttpFraming::kLength, response_)));
  if (!response_.head_only) output_.push_back(Bytes::Own(std::move(response.body)));
  Flush();
}

void HttpConnection::Begin(const HttpResponse& head) {
  if (state_ != State::kHandling) return;
  state_ = State::kStreaming;
  if (!response_.http_1_1 || shared_.draining) response_.keep_alive = false;
  const HttpFraming framing = response_.http_1_1 ? HttpFraming::kChunked : HttpFraming::kClose;
  output_.push_back(Bytes::Own(EncodeHttpHead(head, framing, response_)));
  AwaitReadable();
  Flush();
}

void HttpConnection::Write(Bytes piece, std::shared_ptr<const void> keep,
                           absl::AnyInvocable<void()> on_written) {
  if (state_ != State::kStreaming) return;
  QueuePiece(std::move(piece));
  keep_ = std::move(keep);
  on_written_ = std::move(on_written);
  Flush();
}

void HttpConnection::End(std::string last_piece) {
  if (state_ != State::kStreaming) return;
  StartFinishing();
  QueuePiece(Bytes::Own(std::move(last_piece)));
  if (response_.http_1_1 && !response_.head_only) output_.push_back({.owner = nullptr, .view = "0\r\n\r\n"});
  Flush();
}

void HttpConnection::StartFinishing() {
  state_ = State::kFinishing;
  on_disconnect_ = nullptr;
  on_written_ = nullptr;
  on_body_ = nullptr;
  // In the middle of a body, the start of the next request is unknown.
  if (parser_) response_.keep_alive = false;
  parser_.reset();
  // The connection counts against the limit again.
  if (std::exchange(taken_over_, false) && shared_.table.IsFull()) response_.keep_alive = false;
}

void HttpConnection::QueuePiece(Bytes piece) {
  if (piece.view.empty() || response_.head_only) return;  // An empty chunk would end the body.
  if (response_.http_1_1) output_.push_back(Bytes::Own(fmt::format("{:x}\r\n", piece.view.size())));
  output_.push_back(std::move(piece));
  if (response_.http_1_1) output_.push_back({.owner = nullptr, .view = "\r\n"});
}

void HttpConnection::Flush() {
  SetWriteTimeout();
  UpdateTable();
  WriteSome();
}

// An empty write completes too, so every Flush() leads to OnFlushed().
void HttpConnection::WriteSome() {
  if (std::exchange(write_in_flight_, true)) return;
  std::string bytes;
  std::size_t skip = written_bytes_;
  for (const Bytes& part : output_)
    bytes.append(part.view, std::exchange(skip, 0), Socket::kWriteBytes - bytes.size());
  socket_->Write(bytes);
  socket_->AwaitFlushed([self = shared_from_this(), size = bytes.size()] {
    self->write_in_flight_ = false;
    if (self->state_ == State::kClosed || self->socket_->failed()) return self->Close();
    self->OnWritten(size);
  });
}

void HttpConnection::OnWritten(std::size_t bytes) {
  written_bytes_ += bytes;
  while (!output_.empty() && written_bytes_ >= output_.front().view.size()) {
    written_bytes_ -= output_.front().view.size();
    output_.pop_front();
  }
  if (output_.empty()) return OnFlushed();
  progress_bytes_ += bytes;
  if (progress_bytes_ >= kWriteProgressBytes) SetWriteTimeout();
  WriteSome();
}

void HttpConnection::OnFlushed() {
  keep_.reset();
  if (state_ == State::kStreaming) {
    ClearTimeout();
    UpdateTable();
    if (on_written_) std::exchange(on_written_, nullptr)();
    return;
  }
  if (state_ != State::kFinishing) return;  // The flushed response was "100 Continue".
  last_response_ = EventLoop::Clock::now();
  if (response_.keep_alive) {
    state_ = State::kIdle;
    SetTimeout(shared_.options.idle_timeout);
    if (shared_.draining) OnDrain();
    return ProcessInput();
  }
  // RFC 9112 §9.6: closing with unread input resets the connection, and the client may lose the response.
  socket_->EndOutput();
  socket_->AwaitFlushed([self = shared_from_this()] {});
  state_ = State::kLingering;
  SetTimeout(kHttpLingerTimeout);
  UpdateTable();
  AwaitReadable();
}

void HttpConnection::SetTimeout(std::chrono::milliseconds timeout) {
  timeout_.expires_after(timeout);
  timeout_.async_wait([self = shared_from_this()](const ErrorCode& error) {
    // The timer may have been set again after this completion was queued.
    if (!error && self->timeout_.expiry() <= std::chrono::steady_clock::now()) self->Close();
  });
}

void HttpConnection::ClearTimeout() { timeout_.expires_at(std::chrono::steady_clock::time_point::max()); }

void HttpConnection::SetWriteTimeout() {
  const HttpServerOptions& options = shared_.options;
  progress_bytes_ = 0;
  if (OutputBytes() - written_bytes_ >= options.large_bytes) return SetTimeout(options.large_write_deadline);
  if (state_ == State::kStreaming) return ClearTimeout();
  SetTimeout(options.write_deadline);
}

void HttpConnection::UpdateTable() {
  using Group = HttpConnectionTable::Group;
  Group group = taken_over_ ? Group::kTakenOver : Group::kBusy;
  if (state_ == State::kIdle || state_ == State::kReadingHead || state_ == State::kLingering)
    group = Group::kIdle;
  std::size_t bytes = input_.empty() ? 0 : input_.capacity();
  if (parser_) bytes += parser_->buffered_bytes();
  // Output with `keep` counts in the handler's budget. It may own a null pointer, hence use_count().
  if (keep_.use_count() == 0) bytes += OutputBytes();
  shared_.table.Update(position_, group, bytes);
}

// A client that has just had a response is likely to be sending its next request.
bool HttpConnection::IsBusy(EventLoop::Clock::time_point idle_since) const {
  if (socket_->PollStalled()) return false;
  if (state_ != State::kIdle && state_ != State::kLingering) return true;
  return (state_ == State::kIdle && last_response_ > idle_since) || socket_->UndeliveredBytes() > 0;
}

bool HttpConnection::IsReading() const {
  return state_ == State::kIdle || state_ == State::kReadingHead || state_ == State::kReadingBody;
}

std::size_t HttpConnection::OutputBytes() const {
  std::size_t bytes = 0;
  for (const Bytes& part : output_) bytes += part.view.size();
  return bytes;
}

}  // namespace cairn::kv::api
