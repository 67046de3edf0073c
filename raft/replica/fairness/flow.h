#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::raft {

// The source of a request. Both parts are hashes; sources that collide have one share between them.
struct Flow {
  std::uint32_t user = 0;        // 0: anonymous.
  std::uint32_t connection = 0;  // 0: the server itself, or unknown.

  [[nodiscard]] std::uint64_t Pack() const { return std::uint64_t{user} << 32 | connection; }
  static Flow Unpack(std::uint64_t packed) {
    return {.user = static_cast<std::uint32_t>(packed >> 32),
            .connection = static_cast<std::uint32_t>(packed)};
  }
  friend bool operator==(const Flow&, const Flow&) = default;
};

// The cost of a request, in bytes. Writing a key takes about as long as writing 2 KiB of a value.
constexpr std::size_t CostOf(std::size_t bytes, std::size_t keys) { return bytes + keys * 2048; }
// The cost that a flow may use before the next one has its turn.
inline constexpr std::size_t kCostQuantum = 16 << 10;

// Estimates the keys that a command touches, at least 1. Must accept arbitrary bytes.
using KeysOf = std::size_t (*)(std::string_view command);

constexpr std::size_t OneKey(std::string_view /*command*/) { return 1; }

}  // namespace cairn::raft
