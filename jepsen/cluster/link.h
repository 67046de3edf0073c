#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "raft/base/rng.h"

namespace cairn::jepsen {

// What happens to bytes on their way from one node to another. The way back is a link of its own.
struct LinkRules {
  bool cut = false;  // Nothing arrives, and nobody is told.
  std::chrono::milliseconds delay{0};
  std::chrono::milliseconds jitter{0};  // Up to this much more.
  std::uint64_t lost_per_thousand = 0;  // Packets. TCP sends them again: what its user sees is a pause.
  std::int64_t bytes_per_second = 0;    // 0: as fast as it goes.
  bool reset = false;                   // Connections are reset, and what is in flight is lost.

  friend bool operator==(const LinkRules&, const LinkRules&) = default;
};

// When bytes that are sent now arrive. Knows no clock.
class Link {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void Follow(const LinkRules& rules) { rules_ = rules; }
  const LinkRules& rules() const { return rules_; }

  Time ArrivalOf(std::size_t bytes, Time now, Rng& rng);

 private:
  LinkRules rules_;
  Time free_at_;  // When the last byte so far has left, at the rate that is allowed.
};

}  // namespace cairn::jepsen
