#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "raft/base/rng.h"

namespace cairn::jepsen {

// The faults on one direction of the link between two members.
struct LinkRules {
  bool cut = false;  // Traffic stops silently.
  std::chrono::milliseconds delay{0};
  std::chrono::milliseconds jitter{0};  // Maximum random extra delay.
  std::uint64_t lost_per_thousand = 0;  // Packet loss, modelled as TCP retransmission delay.
  std::int64_t bytes_per_second = 0;    // 0 is unlimited.
  bool reset = false;                   // Connections are reset, and data in flight is lost.

  friend bool operator==(const LinkRules&, const LinkRules&) = default;
};

// Computes the arrival times of data under LinkRules. The caller supplies the clock.
class Link {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void set_rules(const LinkRules& rules) { rules_ = rules; }
  const LinkRules& rules() const { return rules_; }

  Time ArrivalOf(std::size_t bytes, Time now, Rng& rng);

 private:
  LinkRules rules_;
  Time free_at_;  // When the rate limit lets the last queued byte leave.
};

}  // namespace cairn::jepsen
