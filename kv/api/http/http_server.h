#pragma once

#include <absl/functional/any_invocable.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "kv/api/http/http_exchange.h"
#include "kv/api/http/http_options.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// An HTTP/1.1 server on one Asio thread. It does not listen: connections come from the acceptor. Everything
// is bounded: connections, bytes and time per request; what exceeds a bound is refused or closed.
//
// Most requests are probes, asked for by hand or by Prometheus, and are answered at once. A handler may take
// over an exchange that lasts: its connection has a place of its own, so that probes are never refused
// because of it, and nobody else ends it.
class HttpServer {
 public:
  using Exchange = HttpExchange;
  using Options = HttpOptions;

  // Takes the answer to one request, once, from any thread. May outlive connection and server.
  using Respond = absl::AnyInvocable<void(HttpResponse)>;

  HttpServer(HttpOptions options, HttpHandler handler);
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
