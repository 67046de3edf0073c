#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv::api {

inline constexpr std::size_t kMaxHttpHeadBytes = 16 << 10;
inline constexpr std::size_t kMaxHttpBodyBytes = 1 << 30;  // The largest Content-Length parsed.

// The parsed head of an HTTP request. All values are untrusted.
struct HttpRequest {
  std::string method;
  std::string path;                                          // Percent-decoded, without the query.
  std::vector<std::pair<std::string, std::string>> query;    // In order, decoded.
  std::vector<std::pair<std::string, std::string>> headers;  // In order, names in lower case.
  bool keep_alive = true;
  bool http_1_1 = true;                         // False: HTTP/1.0, without chunked encoding.
  bool expects_continue = false;                // Expect: 100-continue.
  bool chunked = false;                         // Transfer-Encoding: chunked.
  std::size_t body_bytes = 0;                   // Content-Length, unless chunked.
  std::string client = {};                      // The client's address.
  std::optional<std::string> certificate = {};  // Socket::CertificateUser().
  bool websocket = false;                       // The body arrives through HttpExchange::Read().
  bool open_body = false;                       // The rest of the body does.

  // The value of the first header with this lower-case name; empty if there is none.
  [[nodiscard]] std::string_view Header(std::string_view name) const;
  [[nodiscard]] bool HasQuery(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> QueryValues(std::string_view name) const;
};

// Sets `path` and `query` from the target of a request line. Safe for any bytes.
void ParseHttpTarget(std::string_view target, HttpRequest& request);

// Responses and their HTTP/1.1 encoding. Pure functions.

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
// The response to a request that reaches no handler.
HttpResponse HttpRejection(int status);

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
