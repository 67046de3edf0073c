#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv::api {

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;
  // Let go of when the answer has left, or nobody wants it any more.
  std::shared_ptr<const void> keep = nullptr;
};

std::string_view HttpReason(int status);

// How the end of a body is told.
enum class HttpFraming : std::uint8_t {
  kLength,   // By Content-Length.
  kChunked,  // Pieces that say how long they are.
  kClose,    // By the end of the connection: for clients that know no chunks.
};

// What a request determines about its response.
struct HttpResponseContext {
  bool http_1_1 = true;
  bool keep_alive = false;
  bool head_only = false;           // The method is HEAD.
  std::string allowed_origin = {};  // From HttpAccess::AllowedOrigin().
};

// Status line and headers, with the empty line. Content-Length is the size of `response.body`.
std::string EncodeHttpHead(const HttpResponse& response, HttpFraming framing,
                           const HttpResponseContext& context);

}  // namespace cairn::kv::api
