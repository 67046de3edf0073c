#pragma once

#include <absl/functional/any_invocable.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "kv/api/http/http_exchange.h"
#include "kv/api/http/http_server_options.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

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

  // Takes a connected stream socket of any family, and what has been read from it. Thread-safe.
  void Add(UniqueFd socket, std::string first_bytes, std::string client = "");
  // Runs a job on the server's thread, or drops it if the server is stopped or destroyed. Thread-safe;
  // copies of it may outlive the server.
  using Post = std::function<void(absl::AnyInvocable<void()> job)>;
  [[nodiscard]] Post poster() const;
  // Waits briefly for responses being written, closes all connections and joins the thread. Idempotent.
  void Stop();

 private:
  class Loop;

  const std::unique_ptr<Loop> loop_;
  std::thread thread_;
};

}  // namespace cairn::kv::api
