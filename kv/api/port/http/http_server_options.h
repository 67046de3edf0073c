#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "kv/api/port/http/http_message.h"

namespace cairn::kv::api {

// The browser access policy of --host-whitelist and --cors. Entries match exactly; "*" matches anything. Any
// thread may read it.
struct HttpAccess {
  std::vector<std::string> hosts = {"*"};  // Names or addresses, without ports.
  std::vector<std::string> origins = {};   // As in http://example.com:8080.

  // The HTTP status with which to reject the request, or 0.
  [[nodiscard]] int Rejection(const HttpRequest& request) const;

  // The value of Access-Control-Allow-Origin; empty if the origin is not allowed.
  [[nodiscard]] std::string AllowedOrigin(const HttpRequest& request) const;
};

// The limits and timeouts of an HttpServer.
struct HttpServerOptions {
  HttpAccess access = {};
  // Excludes connections taken over. At the limit, a new connection evicts the longest idle one.
  std::size_t max_connections = 4096;
  // The total that those connections may buffer: input, request heads, and responses without `keep`. Above
  // it, the largest are closed. An idle connection buffers nothing.
  std::size_t max_buffered_bytes = 64 << 20;
  // Selects the requests whose body the handler gets, and which may open a WebSocket. Other bodies are
  // discarded; all of them if null.
  std::function<bool(const HttpRequest& request)> keeps_body = nullptr;
  // Selects those among them that the handler gets at once if their body has no stated length.
  std::function<bool(const HttpRequest& request)> streams_body = nullptr;
  // Selects the paths that may use the reserve of an HTTP/2 connection.
  std::function<bool(std::string_view path)> is_urgent = nullptr;
  std::size_t max_body_bytes = 4 << 20;
  // Above this total, only one large body at a time is read.
  std::size_t max_all_bodies_bytes = 64 << 20;
  // Between requests. Longer than clients keep idle connections (Go: 90 s), so that they close first.
  std::chrono::milliseconds idle_timeout = std::chrono::minutes(10);
  std::chrono::milliseconds read_deadline = std::chrono::seconds(10);   // For one head.
  std::chrono::milliseconds body_deadline = std::chrono::seconds(30);   // For one body.
  std::chrono::milliseconds write_deadline = std::chrono::seconds(30);  // For one response.
  // For a response or chunk of at least `large_bytes`; restarts with each MiB written. Smaller chunks have no
  // timeout.
  std::chrono::milliseconds large_write_deadline = std::chrono::seconds(60);
  std::size_t large_bytes = 64 << 10;
  std::chrono::milliseconds handler_deadline = std::chrono::seconds(15);
};

}  // namespace cairn::kv::api
