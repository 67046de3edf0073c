#pragma once

#include <absl/functional/any_invocable.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "kv/api/port/http/http_exchange.h"
#include "kv/api/port/http/http_server_options.h"
#include "kv/api/port/net/socket.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {

struct HttpShared;

// An HTTP/1.1 server on one Asio thread. It does not listen: connections come from the acceptor. Connections,
// bytes and time per request are bounded; exceeding a limit rejects the request or closes the connection.
//
// Most requests are short probes. A handler may take over a long-running exchange, whose connection then
// neither displaces probes nor is evicted.
class HttpServer {
 public:
  using Exchange = HttpExchange;
  using Options = HttpServerOptions;

  // Sends the response to one request. Call once, from any thread. May outlive connection and server.
  using Respond = absl::AnyInvocable<void(HttpResponse)>;

  HttpServer(HttpServerOptions options, HttpHandler handler);
  ~HttpServer();  // Calls Stop().

  void Add(AcceptedConnection connection);  // Thread-safe.
  // Sends `bytes` and closes, without a reset that could lose them. Thread-safe.
  void Refuse(AcceptedConnection connection, std::string bytes);
  // Passes a request of an HTTP/2 connection to the handler; `inbox` leads to the thread of `sink`. Until
  // MayServe(), the caller should keep it. Both are thread-safe.
  [[nodiscard]] bool MayServe(std::size_t body_bytes) const;
  void Serve(HttpRequest request, HttpBody body, std::shared_ptr<EventLoop::Inbox> inbox,
             std::shared_ptr<HttpExchange::Sink> sink);
  [[nodiscard]] const HttpServerOptions& options() const;
  // Runs a job on the server's thread, or drops it if the server is stopped or destroyed. Thread-safe;
  // copies of it may outlive the server.
  using Post = std::function<void(absl::AnyInvocable<void()> job)>;
  [[nodiscard]] Post poster() const;
  // From now on each response closes its connection, so that its client sends the next request elsewhere.
  void BeginDrain();
  // Whether Stop() could fail a request. Waits for the server's thread. REQUIRES: not stopped.
  [[nodiscard]] bool IsAnyBusy(EventLoop::Clock::time_point idle_since) const;
  // Waits briefly for responses being written, closes all connections and joins the thread. Idempotent.
  void Stop();

 private:
  void Run();

  const std::unique_ptr<HttpShared> shared_;
  std::atomic<std::size_t> waiting_requests_{0};  // From Serve().
  bool stopping_ = false;
  Thread thread_;
};

}  // namespace cairn::kv::api
