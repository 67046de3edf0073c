#include "kv/api/port/http/http_message.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/fields.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/status.hpp>

namespace cairn::kv::api {
namespace {

// A malformed escape is kept literally.
std::string PercentDecode(std::string_view text) {
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() && absl::ascii_isxdigit(text[i + 1]) &&
        absl::ascii_isxdigit(text[i + 2])) {
      decoded += absl::HexStringToBytes({&text[i + 1], 2});
      i += 2;
    } else {
      decoded.push_back(text[i] == '+' ? ' ' : text[i]);
    }
  }
  return decoded;
}

// The part before `separator`, which is removed together with it.
std::string_view Next(std::string_view& rest, std::string_view separator) {
  const std::size_t end = rest.find(separator);
  const std::string_view part = rest.substr(0, end);
  rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + separator.size());
  return part;
}

}  // namespace

void ParseHttpTarget(std::string_view target, HttpRequest& request) {
  // Clients configured for a proxy send the absolute form, "http://host/path".
  if (const std::size_t scheme = target.find("://"); scheme != std::string_view::npos && target[0] != '/') {
    const std::size_t slash = target.find('/', scheme + 3);
    target = slash == std::string_view::npos ? std::string_view("/") : target.substr(slash);
  }
  std::string_view rest = target;
  request.path = PercentDecode(Next(rest, "?"));
  while (!rest.empty()) {
    std::string_view value = Next(rest, "&");
    if (value.empty()) continue;
    const std::string_view name = Next(value, "=");
    request.query.emplace_back(PercentDecode(name), PercentDecode(value));
  }
}

std::string_view HttpRequest::Header(std::string_view name) const {
  const auto found =
      std::find_if(headers.begin(), headers.end(), [&](const auto& header) { return header.first == name; });
  return found == headers.end() ? std::string_view() : std::string_view(found->second);
}

bool HttpRequest::HasQuery(std::string_view name) const {
  return std::any_of(query.begin(), query.end(), [&](const auto& item) { return item.first == name; });
}

std::vector<std::string> HttpRequest::QueryValues(std::string_view name) const {
  std::vector<std::string> values;
  for (const auto& [key, value] : query) {
    if (key == name) values.push_back(value);
  }
  return values;
}

std::string_view HttpReason(int status) {
  namespace http = boost::beast::http;
  if (status == 499) return "Client Closed Request";  // gRPC's CANCELLED; not a registered status.
  const http::status known = http::int_to_status(static_cast<unsigned>(status));
  if (known == http::status::unknown) return "Error";
  return http::obsolete_reason(known);
}

HttpResponse HttpRejection(int status) {
  const char* const cause =
      status == 403 ? ": this page's origin is not listed in the member's --cors\n" : "\n";
  return {.status = status, .body = std::string(HttpReason(status)) + cause, .headers = {}};
}

std::vector<std::pair<std::string, std::string>> CorsHeaders(const std::string& allowed_origin) {
  if (allowed_origin.empty()) return {};
  return {{"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"Access-Control-Allow-Origin", allowed_origin},
          {"Access-Control-Allow-Headers", "accept, content-type, authorization"}};
}

std::string EncodeHttpHead(const HttpResponse& response, HttpFraming framing,
                           const HttpResponseContext& context) {
  namespace http = boost::beast::http;
  using http::field;
  http::response_header<> head;
  head.reason(HttpReason(response.status));
  head.set(field::content_type, response.content_type);
  if (framing == HttpFraming::kLength) head.set(field::content_length, std::to_string(response.body.size()));
  if (framing == HttpFraming::kChunked) head.set(field::transfer_encoding, "chunked");
  for (const auto& [name, value] : CorsHeaders(context.allowed_origin)) head.insert(name, value);
  for (const auto& [name, value] : response.headers) head.insert(name, value);
  if (!context.keep_alive) {
    head.set(field::connection, "close");
  } else if (!context.http_1_1) {
    head.set(field::connection, "keep-alive");  // An HTTP/1.0 client would otherwise wait for the close.
  }
  const http::fields::writer writer(head, head.version(), static_cast<unsigned>(response.status));
  return boost::beast::buffers_to_string(writer.get());
}

}  // namespace cairn::kv::api
