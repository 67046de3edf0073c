#pragma once

#include <absl/functional/any_invocable.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "kv/api/http/http_access.h"
#include "kv/api/http/http_request.h"
#include "kv/api/http/http_response.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

class HttpConnection;
class HttpInbox;

// The body of a request, for handlers that asked for it. Its bytes count in the server's budget until it is
// destroyed.
struct HttpBody {
  bool too_large = false;  // Not read; the connection ends with the answer.
  std::string bytes;
  std::shared_ptr<void> reservation = nullptr;
};

// An HTTP/1.1 server on one Asio thread. It does not listen: connections come from the acceptor. Everything
// is bounded: connections, bytes and time per request; what exceeds a bound is refused or closed.
//
// Most requests are probes, asked for by hand or by Prometheus, and are answered at once. A handler may take
// over an exchange that lasts: its connection has a place of its own, so that probes are never refused
// because of it, and nobody else ends it.
class HttpServer {
 public:
  // The answer to one request: Respond() once, or Begin(), any number of Write()s and End(). A handle, from
  // any thread; may outlive connection and server, and then does nothing.
  class Exchange {
   public:
    // In the handler only, before the answer: there is no deadline for it any more. `on_gone` is called on
    // the server's thread if the client goes before it is complete.
    void TakeOver(absl::AnyInvocable<void()> on_gone) const;

    void Respond(HttpResponse response) const;
    // The head of an answer in pieces; `head.body` is not sent.
    void Begin(HttpResponse head) const;
    // One piece, which is a chunk of its own. `on_written` is called on the server's thread when the kernel
    // has taken all of it; the next piece must wait for that.
    void Write(std::string piece, std::shared_ptr<const void> keep,
               absl::AnyInvocable<void()> on_written) const;
    void End(std::string last_piece) const;

   private:
    friend class HttpConnection;
    Exchange(std::shared_ptr<HttpInbox> inbox, std::weak_ptr<HttpConnection> connection,
             std::uint64_t request_number)
        : inbox_(std::move(inbox)), connection_(std::move(connection)), request_number_(request_number) {}
    // Runs `action` on the server's thread, unless the connection has closed or begun another request.
    void Dispatch(absl::AnyInvocable<void(HttpConnection&)> action) const;

    std::shared_ptr<HttpInbox> inbox_;
    std::weak_ptr<HttpConnection> connection_;  // Locked on the server's thread only.
    std::uint64_t request_number_;
  };

  // Takes the answer to one request, once, from any thread. May outlive connection and server.
  using Respond = absl::AnyInvocable<void(HttpResponse)>;
  // On the server's thread; must not block. If it keeps `exchange`, the connection waits for it.
  using Handler = std::function<void(const HttpRequest& request, HttpBody body, Exchange exchange)>;

  struct Options {
    HttpAccess access = {};
    // Without those taken over. At the limit, a new connection replaces the one that has been idle longest.
    std::size_t max_connections = 4096;
    // For what those connections buffer together: input, request heads, and responses without `keep`. Above
    // it, the connections that buffer most are closed. An idle connection buffers nothing.
    std::size_t max_buffered_bytes = 64 << 20;
    // Whose bodies are kept for the handler; all others are thrown away. Empty: nobody's.
    std::function<bool(const HttpRequest& request)> keeps_body = nullptr;
    std::size_t max_body_bytes = 4 << 20;
    // Above it, one connection at a time reads on; the others wait, unless their body is small.
    std::size_t max_all_bodies_bytes = 64 << 20;
    // Between requests. Longer than clients keep idle connections (Go: 90 s), so that they close first.
    std::chrono::milliseconds idle_timeout = std::chrono::minutes(10);
    std::chrono::milliseconds read_deadline = std::chrono::seconds(10);   // For one head.
    std::chrono::milliseconds body_deadline = std::chrono::seconds(30);   // For one body.
    std::chrono::milliseconds write_deadline = std::chrono::seconds(30);  // For one response.
    // For a response, or a piece of one, from `large_bytes` on; anew whenever the client has taken another
    // MiB. Smaller pieces have none.
    std::chrono::milliseconds large_write_deadline = std::chrono::seconds(60);
    std::size_t large_bytes = 64 << 10;
    std::chrono::milliseconds handler_deadline = std::chrono::seconds(15);
  };

  HttpServer(Options options, Handler handler);
  ~HttpServer();  // Stops.

  // Takes a connected stream socket of any family, and what has been read from it. Thread-safe.
  void Add(UniqueFd socket, std::string first_bytes);
  // Runs a job on the server's thread, or drops it if the server is stopped or destroyed. Thread-safe;
  // copies of it may outlive the server.
  using Post = std::function<void(absl::AnyInvocable<void()> job)>;
  [[nodiscard]] Post poster() const;
  // Gives the answers that are being written a moment, closes all connections and joins. May be called again.
  void Stop();

 private:
  class Loop;

  const std::unique_ptr<Loop> loop_;
  std::thread thread_;
};

}  // namespace cairn::kv::api
