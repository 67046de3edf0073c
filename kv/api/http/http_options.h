#pragma once

#include <chrono>
#include <cstddef>
#include <functional>

#include "kv/api/http/http_access.h"
#include "kv/api/http/http_request.h"

namespace cairn::kv::api {

// The limits and timeouts of an HttpServer.
struct HttpOptions {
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

}  // namespace cairn::kv::api
