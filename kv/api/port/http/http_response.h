#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Responses and their HTTP/1.1 encoding. Pure functions.
namespace cairn::kv::api {

// A handler's response, before encoding.
struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;
  // Released when the response has been written or discarded.
  std::shared_ptr<const void> keep = nullptr;
};

std::string_view HttpReason(int status);

// How the end of a response body is signalled.
enum class HttpFraming : std::uint8_t {
  kLength,   // By Content-Length.
  kChunked,  // By chunked transfer encoding.
  kClose,    // By closing the connection, for HTTP/1.0.
};

// The properties of a response that depend on its request.
struct HttpResponseContext {
  bool http_1_1 = true;
  bool keep_alive = false;
  bool head_only = false;           // The method is HEAD.
  std::string allowed_origin = {};  // From HttpAccess::AllowedOrigin().
};

// None for an empty `allowed_origin`.
std::vector<std::pair<std::string, std::string>> CorsHeaders(const std::string& allowed_origin);

// Status line and headers, with the empty line. Content-Length is the size of `response.body`.
std::string EncodeHttpHead(const HttpResponse& response, HttpFraming framing,
                           const HttpResponseContext& context);

}  // namespace cairn::kv::api
