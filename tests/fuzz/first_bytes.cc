// Fuzzes protocol detection and the HTTP/1.1 parser. Results must not depend on how the input is split.
#include "kv/api/port/net/first_bytes.h"

#include <algorithm>
#include <optional>

#include "kv/api/port/http/http_parser.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

// The body of the first request when the bytes arrive `step` at a time; nothing if it is incomplete or
// rejected.
std::optional<std::string> ParseHttpInSteps(std::string_view bytes, std::size_t step) {
  using Result = kv::api::HttpParser::Result;
  constexpr std::size_t kBodyLimit = 100;
  kv::api::HttpParser parser;
  std::string input;
  std::string body;
  bool has_head = false;
  Result result = Result::kMore;
  for (std::size_t at = 0; at < bytes.size() && result == Result::kMore; at += step) {
    input += bytes.substr(at, step);
    if (!has_head) {
      result = parser.ParseHead(input);
      has_head = result == Result::kDone;
    }
    if (has_head) result = parser.ParseBody(input, body, kBodyLimit);
    CAIRN_ASSERT(body.size() <= kBodyLimit, "a body of {} bytes", body.size());
    if (result == Result::kMore) {
      CAIRN_ASSERT(input.size() < kv::api::kMaxHttpHeadBytes, "{} bytes buffered", input.size());
    }
  }
  if (result != Result::kDone) return std::nullopt;
  return body;
}

bool RunFirstBytes(std::string_view bytes) {
  using kv::api::DetectedProtocol;
  const DetectedProtocol whole = kv::api::ClassifyFirstBytes(bytes);
  if (bytes.size() >= kv::api::kFirstBytesNeeded)
    CAIRN_ASSERT(whole != DetectedProtocol::kNeedMore, "still in doubt");
  for (std::size_t length = 0; length <= std::min(bytes.size(), kv::api::kFirstBytesNeeded); ++length) {
    const DetectedProtocol part = kv::api::ClassifyFirstBytes(bytes.substr(0, length));
    if (part != DetectedProtocol::kNeedMore)
      CAIRN_ASSERT(part == whole, "settled after {} bytes, and differently", length);
  }

  const std::optional<std::string> body = ParseHttpInSteps(bytes, bytes.size());
  CAIRN_ASSERT(body == ParseHttpInSteps(bytes, 1), "parsed differently byte by byte");
  return body.has_value() || whole == DetectedProtocol::kHttp2;
}

std::vector<std::string> FirstBytesSeeds() {
  return {
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
      "GET /health?serializable=true&exclude=NO%53PACE HTTP/1.1\r\nHost: localhost:2379\r\n\r\n",
      "POST /v3/kv/range HTTP/1.1\r\nContent-Length: 17\r\nConnection: close\r\n\r\n{\"key\": \"Zm9v\"}\r\n",
      "\r\nPUT / HTTP/1.1\nTransfer-Encoding: chunked\n\n2;a=\"b\"\r\n{}\r\n0\r\nA: b\r\n\r\n",
      "HEAD /metrics HTTP/1.0\r\nconnection: keep-alive\r\n\r\n",
      "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"};
}

}  // namespace

extern const Target kFirstBytes = {"first_bytes", RunFirstBytes, FirstBytesSeeds};

}  // namespace cairn::fuzz
