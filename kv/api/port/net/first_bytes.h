#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::kv::api {

// A connection's protocol, detected from its first bytes. In both protocols the client sends first.
enum class DetectedProtocol : std::uint8_t {
  kNeedMore,  // Undecided; only with fewer than kFirstBytesNeeded bytes.
  kHttp2,     // The whole connection preface (RFC 9113, 3.4) is there.
  kHttp1,     // A request method and the space after it, possibly after empty lines.
  kUnknown,   // Neither: TLS, another protocol, noise.
};

inline constexpr std::size_t kFirstBytesNeeded = 24;  // The length of the HTTP/2 preface.

// Pure, and safe for any bytes.
DetectedProtocol ClassifyFirstBytes(std::string_view bytes);

}  // namespace cairn::kv::api
