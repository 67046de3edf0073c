#pragma once

#include <absl/status/status.h>
#include <endian.h>

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "raft/base/status.h"

namespace cairn::bench {

inline constexpr std::size_t kPrefixBytes = 5;  // A flag for compression, and the length.

// Passes the complete gRPC messages in `received` to `on_message`, and leaves the start of the next one.
template <class OnMessage>
absl::Status SplitMessages(std::string& received, const OnMessage& on_message) {
  constexpr std::size_t kMaxMessageBytes = 256 << 20;
  std::string_view rest = received;
  while (rest.size() >= kPrefixBytes) {
    std::uint32_t size = 0;
    std::memcpy(&size, &rest[1], sizeof size);
    size = be32toh(size);
    if (rest[0] != 0 || size > kMaxMessageBytes)
      return absl::InternalError("the response is compressed, too large or not gRPC");
    if (rest.size() - kPrefixBytes < size) break;
    CAIRN_RETURN_IF_ERROR(on_message(rest.substr(kPrefixBytes, size)));
    rest.remove_prefix(kPrefixBytes + size);
  }
  received.erase(0, received.size() - rest.size());
  return absl::OkStatus();
}

}  // namespace cairn::bench
