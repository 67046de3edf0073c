#pragma once

#include <absl/functional/any_invocable.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/port/http/http_connection_table.h"
#include "kv/api/port/http/http_parser.h"
#include "kv/api/port/net/socket.h"

namespace cairn::kv::api {

// One client connection: reads a request, calls the handler, writes the response, and repeats. Used on the
// server's thread only. Internal to kv/api/port/http.
class HttpConnection final : public HttpExchange::Sink,
                             public HttpConnectionTable::Connection,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  explicit HttpConnection(HttpShared& shared)
      : shared_(shared), timeout_(shared.loop.io()), poll_(shared.loop.io()) {}

  // Joins the table, which keeps the connection alive until Close().
  void Start(AcceptedConnection accepted);
  void Refuse(std::unique_ptr<Socket> socket, std::string bytes);  // In place of Start().
  void Close() override;
  void OnDrain() override;

  // As in HttpExchange.
  void TakeOver(absl::AnyInvocable<void()> on_disconnect) override;
  void Respond(HttpResponse response) override;
  void Begin(const HttpResponse& head) override;
  void Write(Bytes piece, std::shared_ptr<const void> keep, absl::AnyInvocable<void()> on_written) override;
  void End(std::string last_piece) override;
  void Read(absl::AnyInvocable<void(HttpBody)>&& on_body) override;

  [[nodiscard]] std::uint64_t request_number() const override { return request_number_; }
  [[nodiscard]] bool is_finishing_response() const override { return state_ == State::kFinishing; }
  [[nodiscard]] bool IsBusy(EventLoop::Clock::time_point idle_since) const override;

 private:
  using ErrorCode = boost::system::error_code;
  enum class State : std::uint8_t {
    kIdle,  // Between requests.
    kReadingHead,
    kReadingBody,
    kHandling,   // The handler has not begun its response.
    kStreaming,  // Between Begin() and End().
    kFinishing,  // The rest of the response is in output_.
    kLingering,  // After the last response; input is discarded.
    kClosed,
  };

  void AwaitReadable();
  void OnReadable();
  void CheckForDisconnect();
  void ProcessInput();
  void ReadHead();
  void StartRequest();
  void ReadBody();
  void ReadOpenBody();
  void Upgrade();
  void PollAfter(std::chrono::milliseconds pause);
  // After either, the connection closes with the response. RejectBody() leaves the response to the handler.
  void Reject(int status);
  void RejectBody();
  void CallHandler();

  void StartFinishing();
  void QueuePiece(Bytes piece);
  void Flush();
  void WriteSome();
  void OnWritten(std::size_t bytes);
  void OnFlushed();

  void SetTimeout(std::chrono::milliseconds timeout);
  void ClearTimeout();
  void SetWriteTimeout();
  void UpdateTable();
  [[nodiscard]] bool IsReading() const;
  [[nodiscard]] std::size_t OutputBytes() const;

  HttpShared& shared_;
  HttpConnectionTable::Position position_;
  std::unique_ptr<Socket> socket_;  // Null after Upgrade().
  boost::asio::steady_timer timeout_;
  boost::asio::steady_timer poll_;
  State state_ = State::kReadingHead;
  std::uint64_t request_number_ = 0;
  bool taken_over_ = false;
  absl::AnyInvocable<void()> on_disconnect_;

  bool awaiting_readable_ = false;
  std::string input_;
  std::size_t discard_bytes_ = 0;     // The rest of a body that the handler does not want.
  std::optional<HttpParser> parser_;  // Only while a request is being read.
  HttpBody body_;
  absl::AnyInvocable<void(HttpBody)> on_body_;

  bool write_in_flight_ = false;
  HttpResponseContext response_;
  EventLoop::Clock::time_point last_response_;
  std::list<Bytes> output_;
  std::size_t written_bytes_ = 0;     // Of output_.front().
  std::size_t progress_bytes_ = 0;    // Written since the timeout was set.
  std::shared_ptr<const void> keep_;  // Until output_ is empty.
  absl::AnyInvocable<void()> on_written_;
};

}  // namespace cairn::kv::api
