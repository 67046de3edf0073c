#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

namespace cairn::raft {

// What a leader's log may still take in one turn.
struct LogRoom {
  std::size_t entries = 0;
  // Of payload. The last entry may go beyond, or a large one would never pass.
  std::size_t bytes = std::numeric_limits<std::size_t>::max();

  [[nodiscard]] bool empty() const { return entries == 0 || bytes == 0; }

  // For one entry. REQUIRES: entries > 0.
  void Take(std::size_t payload_bytes) {
    --entries;
    bytes -= std::min(bytes, payload_bytes);
  }
};

}  // namespace cairn::raft
