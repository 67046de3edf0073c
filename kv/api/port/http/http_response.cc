#include "kv/api/port/http/http_response.h"

#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/fields.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/status.hpp>

namespace cairn::kv::api {

std::string_view HttpReason(int status) {
  namespace http = boost::beast::http;
  if (status == 499) return "Client Closed Request";  // gRPC's CANCELLED; not a registered status.
  const http::status known = http::int_to_status(static_cast<unsigned>(status));
  if (known == http::status::unknown) return "Error";
  return http::obsolete_reason(known);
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
