#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation of the lease workload.
struct LeaseOperation {
  enum class Kind : std::uint8_t {
    kGrant,
    kRenew,
    kRevoke,
    kAttach,  // Puts a key with the lease. No other operation writes that key.
    kRead,    // Tests whether the key exists or, without a key, the lease.
  };

  Call call;
  Kind kind = Kind::kRead;
  std::int64_t lease = 0;
  std::string key = {};
  // Whether the lease or key existed. Always true for a grant.
  bool alive = true;
  std::int64_t ttl = 0;  // Nanoseconds; for grants and renewals.
  // For reads: the time since which the cluster has been free of faults. Only such a read can prove a late
  // expiry: leases do not expire without a leader, and a new leader may restart their TTLs.
  std::optional<std::int64_t> healthy_since = {};
  // The gain of the members' clocks over real time: a lower bound at invocation, an upper bound at
  // completion. A lease may expire early by the gain between its renewal and a read.
  std::int64_t clock_gain_at_start = 0;
  std::int64_t clock_gain_at_end = 0;
};

struct LeaseRules {
  // Nanoseconds by which a lease may outlive its TTL in a healthy cluster.
  std::int64_t expiry_slack = 10'000'000'000;
  bool faults_lose_renewals = false;  // See kFaultsLoseRenewals.
};

// Checks that a lease lives at least its TTL from the invocation of its last renewal, expires eventually, and
// stays gone once a client has seen it gone. O(n log n).
//
// Rules: "expired early", "alive again", "never expired".
Analysis CheckLeases(std::span<const LeaseOperation> history, const LeaseRules& rules = {});

}  // namespace cairn::jepsen
