#include "kv/api/port/http/websocket_connection.h"

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <boost/beast/core/buffers_range.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/role.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <optional>
#include <utility>

#include "kv/api/port/net/socket.h"

namespace cairn::kv::api {
namespace {

// A Socket as one of Beast's AsyncStreams. Each handler must keep it alive.
// Used on its loop's thread only.
class BeastSocket {
 public:
  using executor_type = boost::asio::io_context::executor_type;
  using ErrorCode = boost::system::error_code;

  BeastSocket(EventLoop& loop, AcceptedConnection connection)
      : loop_(loop), socket_(std::move(connection.socket)), input_(std::move(connection.first_bytes)) {}

  [[nodiscard]] Socket& socket() const { return *socket_; }
  executor_type get_executor() { return loop_.io().get_executor(); }

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    boost::asio::mutable_buffer first;
    for (const boost::asio::mutable_buffer buffer : boost::beast::buffers_range_ref(buffers)) {
      if (first.size() == 0) first = buffer;
    }
    Read({static_cast<char*>(first.data()), first.size()}, std::forward<Handler>(handler));
  }

  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    Write(boost::beast::buffers_to_string(boost::beast::buffers_prefix(Socket::kWriteBytes, buffers)),
          std::forward<Handler>(handler));
  }

  friend void beast_close_socket(BeastSocket& stream) { stream.socket_->Close(); }

  template <class Handler>
  friend void async_teardown(boost::beast::role_type /*role*/, BeastSocket& stream, Handler&& handler) {
    stream.socket_->EndOutput();
    stream.Linger(EventLoop::Clock::now() + kLingerTime, std::forward<Handler>(handler));
  }

 private:
  using Done = absl::AnyInvocable<void(ErrorCode, std::size_t)>;

  static constexpr std::chrono::seconds kLingerTime{1};

  // Closing with unread input would reset the connection, and the client would lose the reason.
  void Linger(EventLoop::Clock::time_point until, absl::AnyInvocable<void(ErrorCode)> done) {
    std::array<char, Socket::kWriteBytes> ignored;
    const ReadResult read = socket_->Read(ignored);
    const bool over = read.closed() || EventLoop::Clock::now() >= until;
    loop_.After(std::chrono::milliseconds(over || read.bytes > 0 ? 0 : 10),
                [this, over, until, done = std::move(done)]() mutable {
                  over ? done({}) : Linger(until, std::move(done));
                });
  }

  void Read(std::span<char> buffer, Done done) {
    if (!input_.empty() || buffer.empty()) {
      const std::size_t bytes = input_.copy(buffer.data(), buffer.size());
      input_.erase(0, bytes);
      return loop_.Post([bytes, done = std::move(done)]() mutable { done({}, bytes); });
    }
    socket_->AwaitReadable([this, buffer, done = std::move(done)]() mutable {
      const ReadResult read = socket_->Read(buffer);
      if (read.closed()) return done(boost::asio::error::eof, 0);
      read.bytes > 0 ? done({}, read.bytes) : Read(buffer, std::move(done));
    });
  }

  void Write(const std::string& bytes, Done done) {
    socket_->Write(bytes);
    socket_->AwaitFlushed([this, size = bytes.size(), done = std::move(done)]() mutable {
      socket_->failed() ? done(boost::asio::error::broken_pipe, 0) : done({}, size);
    });
  }

  EventLoop& loop_;
  const std::unique_ptr<Socket> socket_;
  std::string input_;
};

namespace websocket = boost::beast::websocket;

// A browser cannot set headers, so it offers the subprotocols "Bearer" and its token.
std::string TokenInSubprotocols(const HttpRequest& request) {
  constexpr std::string_view kBearer = "Bearer,";
  std::string offered(request.Header("sec-websocket-protocol"));
  std::erase(offered, ' ');
  return offered.starts_with(kBearer) ? offered.substr(kBearer.size()) : "";
}

class WebSocketConnection final : public HttpExchange::Sink,
                                  public HttpConnectionTable::Connection,
                                  public std::enable_shared_from_this<WebSocketConnection> {
 public:
  WebSocketConnection(HttpShared& shared, AcceptedConnection connection)
      : shared_(shared),
        stream_(shared.loop, std::move(connection)),
        read_timeout_(shared.loop.io()),
        write_timeout_(shared.loop.io()) {}

  void Start(HttpRequest request) {
    position_ = shared_.table.Insert(shared_from_this());
    boost::beast::http::request<boost::beast::http::empty_body> upgrade(boost::beast::http::verb::get, "/",
                                                                        11);
    for (const auto& [name, value] : request.headers) upgrade.insert(name, value);
    const std::string token = TokenInSubprotocols(request);
    stream_.set_option(
        websocket::stream_base::decorator([has_token = !token.empty()](websocket::response_type& response) {
          response.set("Server", "cairn");
          if (has_token) response.set("Sec-WebSocket-Protocol", "Bearer");
        }));
    if (!token.empty()) request.headers.emplace_back("authorization", token);
    request.method = "POST";
    request.websocket = true;
    stream_.auto_fragment(false);
    stream_.read_message_max(shared_.options.max_body_bytes);
    CloseAfter(write_timeout_, shared_.options.handler_deadline);
    CloseAfter(read_timeout_, shared_.options.idle_timeout);  // Until the first message.
    stream_.async_accept(upgrade, [self = shared_from_this(), request = std::move(request)](ErrorCode error) {
      if (error || self->closed_) return self->Close();
      self->shared_.handler(request, {}, HttpExchange(self->shared_.loop.inbox(), self, 0));
      self->ReadSome();
    });
  }

  void Close() override {
    if (std::exchange(closed_, true)) return;
    const auto self = shared_from_this();  // The table may hold the last reference.
    shared_.table.Remove(position_);
    message_.Free();
    has_message_ = false;
    stream_.next_layer().socket().Close();
    read_timeout_.cancel();
    write_timeout_.cancel();
    if (on_disconnect_) std::exchange(on_disconnect_, nullptr)();
  }

 private:
  using ErrorCode = boost::system::error_code;

  [[nodiscard]] std::uint64_t request_number() const override { return 0; }
  [[nodiscard]] bool is_finishing_response() const override { return last_piece_.has_value(); }
  [[nodiscard]] bool IsBusy(EventLoop::Clock::time_point /*idle_since*/) const override {
    Socket& socket = stream_.next_layer().socket();
    return !socket.PollStalled() &&
           (writing_ || in_message_ || !message_.bytes.empty() || socket.UndeliveredBytes() > 0);
  }

  void TakeOver(absl::AnyInvocable<void()> on_disconnect) override {
    on_disconnect_ = std::move(on_disconnect);
    Disarm(write_timeout_);
    shared_.table.Update(position_, HttpConnectionTable::Group::kTakenOver, 0);
  }

  void Read(absl::AnyInvocable<void(HttpBody)>&& on_message) override {
    on_message_ = std::move(on_message);
    MaybeDeliver();
  }

  // Reads one message ahead, so that pings and a disconnect are noticed.
  void ReadSome() {
    if (closed_) return;
    if (!shared_.bodies.MayGrow(message_)) {
      CloseAfter(read_timeout_, shared_.options.body_deadline);  // The delay is not the client's.
      return shared_.loop.After(HttpBodyBudget::kPollInterval,
                                [self = shared_from_this()] { self->ReadSome(); });
    }
    stream_.async_read_some(boost::asio::buffer(buffer_),
                            [self = shared_from_this()](ErrorCode error, std::size_t bytes) {
                              error || self->closed_ ? self->Close() : self->OnRead(bytes);
                            });
  }

  void OnRead(std::size_t bytes) {
    has_message_ = stream_.is_message_done();
    if (!has_message_ && message_.bytes.empty()) CloseAfter(read_timeout_, shared_.options.body_deadline);
    message_.bytes.append(buffer_.data(), bytes);
    shared_.bodies.Count(message_);
    if (!has_message_) return ReadSome();
    // A message that the handler does not take must not hold the budget indefinitely.
    CloseAfter(read_timeout_, shared_.options.large_write_deadline);
    MaybeDeliver();
  }

  void MaybeDeliver() {
    if (!has_message_ || (!on_message_ && !last_piece_)) return;
    has_message_ = false;
    Disarm(read_timeout_);
    HttpBody message = std::exchange(message_, {});
    if (!last_piece_) std::exchange(on_message_, nullptr)(std::move(message));
    ReadSome();
  }

  void Begin(const HttpResponse& /*head*/) override {}

  void Respond(HttpResponse response) override {
    keep_ = std::move(response.keep);
    End(std::move(response.body));
  }

  void Write(Bytes piece, std::shared_ptr<const void> keep, absl::AnyInvocable<void()> on_written) override {
    if (closed_ || last_piece_) return;
    keep_ = std::move(keep);
    on_written_ = std::move(on_written);
    if (piece.view.size() >= shared_.options.large_bytes)
      CloseAfter(write_timeout_, shared_.options.large_write_deadline);
    Send(std::move(piece));
  }

  void End(std::string last_piece) override {
    if (closed_ || last_piece_) return;
    if ((in_message_ || !last_piece.empty()) && !last_piece.ends_with('\n')) last_piece += '\n';
    last_piece_ = std::move(last_piece);
    on_disconnect_ = nullptr;
    shared_.table.Update(position_, HttpConnectionTable::Group::kBusy, 0);
    CloseAfter(write_timeout_, shared_.options.large_write_deadline);
    MaybeDeliver();  // Input is dropped from now on, until the client closes.
    if (!writing_) ContinueEnding();
  }

  void Send(Bytes piece) {
    in_message_ = !piece.view.ends_with('\n');
    if (!in_message_) piece.view.remove_suffix(1);
    output_ = std::move(piece);
    writing_ = true;
    stream_.async_write_some(!in_message_, boost::asio::buffer(output_.view),
                             [self = shared_from_this()](ErrorCode error, std::size_t /*bytes*/) {
                               error || self->closed_ ? self->Close() : self->OnWritten();
                             });
  }

  void OnWritten() {
    writing_ = false;
    output_ = {};
    keep_.reset();
    if (last_piece_) return ContinueEnding();
    Disarm(write_timeout_);
    if (on_written_) std::exchange(on_written_, nullptr)();
  }

  void ContinueEnding() {
    if (!last_piece_->empty()) return Send(Bytes::Own(std::exchange(*last_piece_, {})));
    // Beast's async_close() can deadlock with a read that is responding to a ping.
    Socket& socket = stream_.next_layer().socket();
    socket.Write("\x88\x02\x03\xe8");  // Close, 1000.
    socket.EndOutput();
    socket.AwaitFlushed([self = shared_from_this()] {});
  }

  void CloseAfter(boost::asio::steady_timer& timer, std::chrono::milliseconds timeout) {
    timer.expires_after(timeout);
    timer.async_wait([self = shared_from_this(), &timer](ErrorCode error) {
      // The timer may have been set again after this completion was queued.
      if (!error && timer.expiry() <= std::chrono::steady_clock::now()) self->Close();
    });
  }
  static void Disarm(boost::asio::steady_timer& timer) {
    timer.expires_at(std::chrono::steady_clock::time_point::max());
  }

  HttpShared& shared_;
  HttpConnectionTable::Position position_;
  websocket::stream<BeastSocket, /*deflateSupported=*/false> stream_;
  boost::asio::steady_timer read_timeout_;
  boost::asio::steady_timer write_timeout_;
  absl::AnyInvocable<void()> on_disconnect_;
  bool closed_ = false;

  std::array<char, 4 << 10> buffer_{};
  HttpBody message_;
  bool has_message_ = false;  // message_ is complete, and no read is in flight.
  absl::AnyInvocable<void(HttpBody)> on_message_;

  Bytes output_;
  bool writing_ = false;
  bool in_message_ = false;  // The last frame did not end its message.
  std::shared_ptr<const void> keep_;
  absl::AnyInvocable<void()> on_written_;
  std::optional<std::string> last_piece_;  // Set by End(); empty once it is sent.
};

}  // namespace

bool AsksForWebSocket(const HttpRequest& request) {
  return request.method == "GET" && request.http_1_1 && !request.chunked && request.body_bytes == 0 &&
         boost::beast::iequals(request.Header("upgrade"), "websocket");
}

void ServeWebSocket(HttpShared& shared, AcceptedConnection connection, HttpRequest request) {
  std::make_shared<WebSocketConnection>(shared, std::move(connection))->Start(std::move(request));
}

}  // namespace cairn::kv::api
