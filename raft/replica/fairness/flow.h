#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "raft/replica/cluster_clock.h"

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

// Finds the quiet flows: clients whose recent cost is at most an eighth of the busiest flow's. A client alone
// is never quiet, nor are connections with similar loads. Not thread-safe.
class QuietFlows {
 public:
  static constexpr std::uint64_t kPeriodMs = 200;  // Recent cost halves once in this time.
  static constexpr std::size_t kMaxFlows = 4096;   // Further flows are not quiet.

  void Record(Flow flow, std::size_t cost);
  void Advance(MonotonicTime now);

  [[nodiscard]] bool Contains(Flow flow) const;
  // Whether a quiet flow was active in about the last second.
  [[nodiscard]] bool any() const { return periods_left_ > 0; }

 private:
  struct Usage {
    std::size_t cost = 0;
    bool active = false;  // In this period.
  };

  std::unordered_map<std::uint64_t, Usage> usage_;  // By Flow::Pack().
  std::size_t busiest_ = 0;
  MonotonicTime period_ends_;
  int periods_left_ = 0;
};

}  // namespace cairn::raft
