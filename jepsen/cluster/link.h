#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "raft/base/rng.h"

namespace cairn::jepsen {

// The faults on one direction of a link.
struct LinkRules {
  bool cut = false;      // Traffic stops silently.
  bool stalled = false;  // Like `cut`, but what was sent arrives as soon as the stall ends.
  std::chrono::milliseconds delay{0};
  std::chrono::milliseconds jitter{0};   // Maximum random extra delay.
  double loss = 0;                       // The share of packets that is lost.
  std::int64_t bytes_per_second = 0;     // 0 is unlimited.
  std::chrono::milliseconds queue{100};  // A packet that would wait longer for the rate limit is dropped.
  bool reset = false;                    // Connections are reset, and data in flight is lost.

  bool blocks() const { return cut || stalled; }

  friend bool operator==(const LinkRules&, const LinkRules&) = default;
};

// Returns `rules` as changed by `settings`, such as "delay_ms=20 rate=625000 queue_ms=100 loss=0.001". Spaces
// or commas separate the settings, and the rate is in bytes per second.
absl::StatusOr<LinkRules> ParseLinkRules(const std::string& settings, LinkRules rules = {});

// Computes the arrival times of data under LinkRules. The caller supplies the clock, and handles `cut`,
// `stalled` and `reset`.
class Link {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void set_rules(const LinkRules& rules) { rules_ = rules; }
  const LinkRules& rules() const { return rules_; }

  // For a piece of a TCP stream, which always arrives: a loss costs a retransmission timeout.
  Time ArrivalOf(std::size_t bytes, Time now, Rng& rng);
  // For one packet; nullopt if it is lost or the queue is full. Packets keep their order, despite jitter.
  std::optional<Time> ArrivalOfPacket(std::size_t bytes, Time now, Rng& rng);

 private:
  bool DrawLoss(Rng& rng) const;
  Time Transmit(std::size_t bytes, Time now, Rng& rng);

  LinkRules rules_;
  Time free_at_;      // When the rate limit lets the last queued byte leave.
  Time last_packet_;  // When the last packet arrives.
};

// Controls the directed links between members. Main thread only, unless the implementation allows more.
class Links {
 public:
  virtual ~Links() = default;
  virtual void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) = 0;
  virtual void Heal() = 0;  // Clears the rules that SetLink() has set.
  // Gives each member an access line with these rules in each direction. Traffic between two members crosses
  // the lines of both.
  virtual void SetLines(const LinkRules& rules) = 0;
};

}  // namespace cairn::jepsen
