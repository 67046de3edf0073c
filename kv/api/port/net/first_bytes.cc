#include "kv/api/port/net/first_bytes.h"

#include <algorithm>

namespace cairn::kv::api {
namespace {

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
static_assert(kHttp2Preface.size() == kFirstBytesNeeded);

// With the space that follows, so that "GETX" is not taken for a request.
constexpr std::string_view kHttpMethods[] = {"GET ",     "HEAD ",    "POST ",  "PUT ",  "DELETE ",
                                             "OPTIONS ", "CONNECT ", "PATCH ", "TRACE "};

}  // namespace

DetectedProtocol ClassifyFirstBytes(std::string_view bytes) {
  if (bytes.starts_with(kHttp2Preface)) return DetectedProtocol::kHttp2;
  if (kHttp2Preface.starts_with(bytes)) return DetectedProtocol::kNeedMore;
  // Empty lines may precede a request (RFC 9112 §2.2). If they use up the bytes that we look at, the HTTP
  // server checks the rest.
  const DetectedProtocol undecided =
      bytes.size() < kFirstBytesNeeded ? DetectedProtocol::kNeedMore : DetectedProtocol::kHttp1;
  bytes = bytes.substr(0, kFirstBytesNeeded);
  bytes.remove_prefix(std::min(bytes.find_first_not_of("\r\n"), bytes.size()));
  for (const std::string_view method : kHttpMethods) {
    if (bytes.starts_with(method)) return DetectedProtocol::kHttp1;
    if (method.starts_with(bytes)) return undecided;
  }
  return DetectedProtocol::kUnknown;
}

}  // namespace cairn::kv::api
