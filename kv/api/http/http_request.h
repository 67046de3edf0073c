#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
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
  bool chunked = false;           // Its body comes in chunks.
  std::size_t body_bytes = 0;     // Otherwise: follow the head.

  // Of the first with this name in small letters; empty if there is none.
  [[nodiscard]] std::string_view Header(std::string_view name) const;
  [[nodiscard]] bool HasQuery(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> QueryValues(std::string_view name) const;
};

// Sets `path` and `query` from the target of a request line. Safe for any bytes.
void ParseHttpTarget(std::string_view target, HttpRequest& request);

}  // namespace cairn::kv::api
