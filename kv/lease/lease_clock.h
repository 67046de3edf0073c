#pragma once

#include <cstdint>

#include "kv/lease/lease_state.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

// Decides when time counts against leases and sessions, and when an idle leader records it
// (docs/internals/leases.md). It lasts for one term. Not thread-safe.
class LeaseClock {
 public:
  using Turn = raft::LeaderService::Turn;

  // Time stops when the log has made no progress for this long.
  static constexpr std::uint64_t kMaxStallMs = 6000;

  explicit LeaseClock(const Turn& first) : elected_(first.time), progressed_at_(first.now) {}

  [[nodiscard]] ClusterTime elected() const { return elected_; }

  // Call in each turn.
  [[nodiscard]] bool TimePasses(const Turn& turn);
  // Whether an entry has to record the time, because a new leader continues from its last entry.
  [[nodiscard]] bool NeedsEntry(const Turn& turn, const LeaseState& state) const;

 private:
  ClusterTime elected_;
  raft::Index applied_;
  raft::MonotonicTime progressed_at_;
};

}  // namespace cairn::kv
