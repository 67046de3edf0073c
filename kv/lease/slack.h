#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "kv/lease/lease_table.h"

// The times on which the leader that promises and the leader that expires must agree
// (docs/internals/leases.md).
namespace cairn::kv {

// A lease expires this long after its end. A response that is no older than this can carry the whole TTL,
// also between distant members.
inline constexpr std::chrono::milliseconds kLeaseGrace{700};

inline constexpr std::uint64_t kMaxSlackMs = 30'000;

inline std::uint64_t TtlMs(const GrantedLease& lease) {
  return static_cast<std::uint64_t>(lease.ttl_seconds) * 1000;
}

inline std::uint64_t MsUntil(ClusterTime time, ClusterTime from) {
  return time > from ? time.value() - from.value() : 0;
}

// How far a leader may promise beyond the logged deadline.
inline std::uint64_t SlackMs(const GrantedLease& lease) { return std::min(TtlMs(lease), kMaxSlackMs); }

// The end of a lease under a leader that began to serve at `elected`. It covers the renewals that earlier
// leaders did not log: each was before the election, and within the slack. A later election only moves the
// end towards the same bound, and a lease that was granted or renewed since the election ends at its
// deadline.
inline ClusterTime EndOf(const GrantedLease& lease, ClusterTime elected) {
  const std::uint64_t deadline = lease.deadline.value();
  return ClusterTime{std::clamp(elected.value() + TtlMs(lease), deadline, deadline + SlackMs(lease))};
}

}  // namespace cairn::kv
