#pragma once

#include <absl/functional/any_invocable.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "kv/api/port/http/http_message.h"
#include "kv/api/port/net/event_loop.h"
#include "kv/model/message_writer.h"

namespace cairn::kv::api {

// The body of a request, a piece of it, or a message of a WebSocket. It counts in the server's budget until
// it is destroyed.
struct HttpBody {
  static constexpr std::size_t kPieceBytes = 4 << 10;  // Of an open body; too small to count.

  bool too_large = false;  // The body was not read.
  std::string bytes;
  std::shared_ptr<void> reservation = nullptr;
  bool last = false;  // This piece ends an open body.

  // Assigning an empty body would return the budget but keep the string's buffer.
  void Free() {
    std::string().swap(bytes);
    reservation.reset();
  }
};

// Bounds the memory of all bodies. Only received bytes count, so announcing a large body uses up nothing.
class HttpBodyBudget {
 public:
  static constexpr std::chrono::milliseconds kPollInterval{10};  // While !MayGrow().

  explicit HttpBodyBudget(std::size_t bytes) : limit_(bytes) {}

  void Count(HttpBody& body) const;  // At its present size. Any thread.
  [[nodiscard]] std::size_t used() const { return *used_; }
  [[nodiscard]] bool HasSpaceFor(std::size_t body_bytes) const;  // Always for a small one. Any thread.
  [[nodiscard]] bool MayGrow(const HttpBody& body);              // The server's thread only.

 private:
  const std::size_t limit_;
  const std::shared_ptr<std::atomic<std::size_t>> used_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::weak_ptr<void> over_budget_;  // The reservation of the one body that may exceed the budget.
};

// A handle for responding to one request: call Respond() once, or Begin(), any number of Write()s and End().
// Usable from any thread. May outlive the connection and the server, and then does nothing.
class HttpExchange {
 public:
  // Receives the calls of an exchange on the connection's thread, but TakeOver() on the handler's.
  class Sink {
   public:
    virtual ~Sink() = default;
    virtual void TakeOver(absl::AnyInvocable<void()> on_disconnect) = 0;
    virtual void Respond(HttpResponse response) = 0;
    virtual void Begin(const HttpResponse& head) = 0;
    virtual void Write(Bytes piece, std::shared_ptr<const void> keep,
                       absl::AnyInvocable<void()> on_written) = 0;
    virtual void End(std::string last_piece) = 0;
    virtual void Read(absl::AnyInvocable<void(HttpBody)>&& /*on_message*/) {}
    [[nodiscard]] virtual std::uint64_t request_number() const = 0;
  };

  HttpExchange(std::shared_ptr<EventLoop::Inbox> inbox, std::weak_ptr<Sink> connection,
               std::uint64_t request_number)
      : inbox_(std::move(inbox)), connection_(std::move(connection)), request_number_(request_number) {}

  // Exempts a long-running request from the handler timeout and the connection limit. `on_disconnect` runs on
  // the connection's thread if the client disconnects early. REQUIRES: called in the handler, before
  // responding.
  void TakeOver(absl::AnyInvocable<void()> on_disconnect) const;

  void Respond(HttpResponse response) const;
  // Starts a chunked response; `head.body` is ignored.
  void Begin(HttpResponse head) const;
  // Writes one chunk. `on_written` runs on the connection's thread once the kernel has accepted all of it;
  // the next Write() must wait for that.
  void Write(Bytes piece, std::shared_ptr<const void> keep, absl::AnyInvocable<void()> on_written) const;
  void End(std::string last_piece) const;
  // Gets the next piece of an open body or message of a WebSocket, on the connection's thread. On a
  // WebSocket, each line of the response is a message too.
  void Read(absl::AnyInvocable<void(HttpBody)> on_message) const;

 private:
  // Runs `action` on the connection's thread, unless the connection has closed or begun another request.
  void Dispatch(absl::AnyInvocable<void(Sink&)> action) const;

  std::shared_ptr<EventLoop::Inbox> inbox_;
  std::weak_ptr<Sink> connection_;
  std::uint64_t request_number_;
};

// On the server's thread; must not block. If it keeps `exchange`, the connection waits for it.
using HttpHandler = std::function<void(const HttpRequest& request, HttpBody body, HttpExchange exchange)>;

}  // namespace cairn::kv::api
