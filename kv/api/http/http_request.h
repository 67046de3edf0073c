#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace cairn::kv::api {

inline constexpr std::size_t kMaxHttpHeadBytes = 16 << 10;
inline constexpr std::size_t kMaxHttpBodyBytes = 1 << 30;  // What may be announced; the server keeps less.

// What we need of an HTTP/1.1 request. Values are the client's: nothing in them is to be trusted.
struct HttpRequest {
  std::string method;
  std::string path;                                          // Percent-decoded, without the query.
  std::vector<std::pair<std::string, std::string>> query;    // In order, decoded.
  std::vector<std::pair<std::string, std::string>> headers;  // In order, names in lower case.
  bool keep_alive = true;
  bool knows_chunks = true;       // HTTP/1.1.
  bool expects_continue = false;  // Sends its body only when it is told to.
  bool chunked = false;           // Its body comes in chunks (HttpChunks).
  std::size_t body_bytes = 0;     // Otherwise: follow the head.

  // Of the first with this name in small letters; empty if there is none.
  [[nodiscard]] std::string_view Header(std::string_view name) const;
  [[nodiscard]] bool HasQuery(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> QueryValues(std::string_view name) const;
};

struct HttpNeedMore {};
struct HttpBad {
  int status = 400;  // What to answer before closing.
};
struct HttpHead {
  HttpRequest request;
  std::size_t bytes = 0;  // Of the head; the body follows.
};
using HttpParsed = std::variant<HttpNeedMore, HttpBad, HttpHead>;

// Looks for one request head at the beginning of `bytes`. Pure, and safe for any bytes.
HttpParsed ParseHttpHead(std::string_view bytes);

}  // namespace cairn::kv::api
