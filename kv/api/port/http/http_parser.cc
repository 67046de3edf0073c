#include "kv/api/port/http/http_parser.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <string_view>

namespace cairn::kv::api {
namespace {

// For one chunk header, or the last one with its trailers. Beast sets no limit on either.
constexpr std::size_t kMaxChunkHeaderBytes = 8 << 10;
constexpr std::string_view kShortestChunkedBody = "0\r\n\r\n";

std::string WithCrlfLineEnds(std::string_view head) {
  std::string result;
  result.reserve(head.size());
  for (const char c : head) {
    if (c == '\n' && !result.ends_with('\r')) result.push_back('\r');
    result.push_back(c);
  }
  return result;
}

// Chunk framing must use CRLF (RFC 9112 §7.1). After a bare LF, Beast would wait for one until the timeout.
bool MayBeginChunkHeader(std::string_view bytes) {
  for (std::size_t at = bytes.find('\n'); at != std::string_view::npos; at = bytes.find('\n', at + 1)) {
    if (at == 0 || bytes[at - 1] != '\r') return false;
  }
  return bytes.size() < kMaxChunkHeaderBytes;
}

std::ptrdiff_t CountHeaders(const HttpRequest& request, std::string_view name) {
  return std::count_if(request.headers.begin(), request.headers.end(),
                       [&](const auto& header) { return header.first == name; });
}

}  // namespace

// Collects Beast's callbacks. Its own request_parser would merge trailers into the headers and allocate the
// announced Content-Length before the body arrives.
class HttpParser::Beast final : public boost::beast::http::basic_parser<true> {
 public:
  using Error = boost::beast::http::error;
  using ErrorCode = boost::beast::error_code;

  HttpRequest request;
  std::string* body = nullptr;  // Null until the body is first parsed; valid during ParseBody() only.
  std::size_t max_body_bytes = 0;

 private:
  using Text = boost::beast::string_view;

  void on_request_impl(boost::beast::http::verb, Text method, Text target, int version, ErrorCode&) override {
    request.method = std::string(method);
    request.http_1_1 = version >= 11;
    ParseHttpTarget(target, request);
  }
  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode&) override {
    if (!is_header_done())
      request.headers.emplace_back(absl::AsciiStrToLower(std::string(name)), std::string(value));
  }
  // Overrides only in recent versions of Beast; earlier ones pass trailers to on_field_impl().
  // NOLINTNEXTLINE(readability-identifier-naming)
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, ErrorCode&) {}
  std::size_t on_body_impl(Text bytes, ErrorCode&) override {
    body->append(bytes.data(), bytes.size());
    return bytes.size();
  }
  void on_chunk_header_impl(std::uint64_t size, Text extensions, ErrorCode& error) override {
    // Beast allows LF in a quoted value, where a proxy could see the end of the line.
    if (extensions.find('\n') != Text::npos) error = Error::bad_chunk_extension;
    if (size > max_body_bytes - body->size()) error = Error::body_limit;
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text bytes, ErrorCode& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int, Text, int, ErrorCode&) override {}
  void on_header_impl(ErrorCode&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, ErrorCode&) override {}
  void on_finish_impl(ErrorCode&) override {}
};

HttpParser::HttpParser() : beast_(std::make_unique<Beast>()) {
  beast_->header_limit(2 * kMaxHttpHeadBytes);  // ParseHead() applies the limit before it adds CRs.
  beast_->body_limit(kMaxHttpBodyBytes);
}

HttpParser::~HttpParser() = default;

const HttpRequest& HttpParser::request() const { return beast_->request; }
HttpRequest& HttpParser::request() { return beast_->request; }

std::size_t HttpParser::buffered_bytes() const {
  if (!beast_->is_header_done()) return 0;
  const std::size_t pairs = request().headers.capacity() + request().query.capacity();
  return head_bytes_ + pairs * 2 * sizeof(std::string);
}

HttpParser::Result HttpParser::Fail(int status) {
  error_status_ = status;
  return Result::kBad;
}

HttpParser::Result HttpParser::ParseHead(std::string& input) {
  input.erase(0, input.find_first_not_of("\r\n"));
  is_head_method_ = input.starts_with("HEAD ");
  const std::string_view window = std::string_view(input).substr(0, kMaxHttpHeadBytes);
  for (std::size_t end = window.find('\n', head_bytes_); end != std::string_view::npos;
       end = window.find('\n', end + 1)) {
    const std::string_view lines = window.substr(0, end + 1);
    if (!lines.ends_with("\n\r\n") && !lines.ends_with("\n\n")) continue;
    const std::string head = WithCrlfLineEnds(lines);
    head_bytes_ = lines.size();
    input.erase(0, head_bytes_);
    return ParseCompleteHead(head);
  }
  head_bytes_ = window.size();
  return head_bytes_ == kMaxHttpHeadBytes ? Fail(431) : Result::kMore;
}

HttpParser::Result HttpParser::ParseCompleteHead(const std::string& head) {
  Beast::ErrorCode error;
  beast_->put(boost::asio::const_buffer(head.data(), head.size()), error);
  if (error == Beast::Error::body_limit) return Fail(413);
  if (error == Beast::Error::bad_version && head.find(" HTTP/") < head.find('\n')) return Fail(505);
  if (error) return Fail(400);

  // Beast accepts the following, but a proxy could read them differently (RFC 9112 §3.2, §6.1, §6.3).
  HttpRequest& request = beast_->request;
  const std::ptrdiff_t encodings = CountHeaders(request, "transfer-encoding");
  if (encodings + CountHeaders(request, "content-length") > 1) return Fail(400);
  if (CountHeaders(request, "host") > 1) return Fail(400);
  if (request.Header("content-length").find(',') != std::string_view::npos) return Fail(400);
  if (encodings > 0 && !request.http_1_1) return Fail(400);
  if (encodings > 0 && !boost::beast::iequals(request.Header("transfer-encoding"), "chunked"))
    return Fail(501);

  request.keep_alive = beast_->keep_alive();
  request.chunked = beast_->chunked();
  request.body_bytes = beast_->content_length().value_or(0);
  request.expects_continue =
      request.http_1_1 && boost::beast::iequals(request.Header("expect"), "100-continue");
  return Result::kDone;
}

HttpParser::Result HttpParser::ParseBody(std::string& input, std::string& body, std::size_t limit) {
  if (request().body_bytes > limit) return Result::kBodyTooLarge;
  // Beast 1.81 fails an assertion if it resumes within the first five bytes of an empty chunked body.
  const bool may_be_empty =
      request().chunked && beast_->body == nullptr && (input.empty() || input[0] == '0');
  if (may_be_empty && input.size() < kShortestChunkedBody.size()) {
    return MayBeginChunkHeader(input) ? Result::kMore : Fail(400);
  }
  beast_->body = &body;
  beast_->max_body_bytes = limit;
  std::string_view rest = input;
  Beast::ErrorCode error;
  while (!error && !rest.empty() && !beast_->is_done()) {
    const boost::asio::const_buffer window(rest.data(), std::min(rest.size(), kMaxChunkHeaderBytes));
    rest.remove_prefix(beast_->put(window, error));
  }
  input.erase(0, input.size() - rest.size());
  if (error == Beast::Error::body_limit) return Result::kBodyTooLarge;
  if (error == Beast::Error::need_more && MayBeginChunkHeader(input)) return Result::kMore;
  if (error) return Fail(400);
  return beast_->is_done() ? Result::kDone : Result::kMore;
}

}  // namespace cairn::kv::api
