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

// Status line and headers, with the empty line. The body, if its length is to be told, is the response's.
// `allowed_origin` as HttpAccess::AllowedOrigin() gives it.
std::string EncodeHttpHead(const HttpResponse& response, HttpFraming framing, bool keep_alive,
                           std::string_view allowed_origin);

}  // namespace cairn::kv::api
