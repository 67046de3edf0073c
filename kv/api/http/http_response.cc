#include "kv/api/http/http_response.h"

#include <fmt/format.h>

namespace cairn::kv::api {

std::string_view HttpReason(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 409:
      return "Conflict";
    case 411:
      return "Length Required";
    case 413:
      return "Content Too Large";
    case 421:
      return "Misdirected Request";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 499:
      return "Client Closed Request";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    case 505:
      return "HTTP Version Not Supported";
    default:
      return "Error";
  }
}

std::string EncodeHttpHead(const HttpResponse& response, HttpFraming framing, bool keep_alive,
                           std::string_view allowed_origin) {
  std::string out = fmt::format("HTTP/1.1 {} {}\r\nContent-Type: {}\r\n", response.status,
                                HttpReason(response.status), response.content_type);
  if (framing == HttpFraming::kLength) out += fmt::format("Content-Length: {}\r\n", response.body.size());
  if (framing == HttpFraming::kChunked) out += "Transfer-Encoding: chunked\r\n";
  if (!allowed_origin.empty()) {
    out += fmt::format(
        "Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"
        "Access-Control-Allow-Origin: {}\r\n"
        "Access-Control-Allow-Headers: accept, content-type, authorization\r\n",
        allowed_origin);
  }
  for (const auto& [name, value] : response.headers) out += fmt::format("{}: {}\r\n", name, value);
  if (!keep_alive || framing == HttpFraming::kClose) out += "Connection: close\r\n";
  out += "\r\n";
  return out;
}

}  // namespace cairn::kv::api
