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
  // Nanoseconds. The response to a grant or renewal may have a lower TTL than the grant asked for.
  std::int64_t ttl = 0;
  std::int64_t asked_ttl = 0;
  // Whether `ttl` counts from the response's arrival, because no fault can have held the response up.
  bool prompt = false;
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
  // Expiry takes up to a second and a commit; the rest is for a busy machine.
  std::int64_t expiry_slack = 4'000'000'000;
  // Nanoseconds that a prompt response may take from its member to the client.
  std::int64_t response_slack = 1'000'000'000;
  bool faults_lose_renewals = false;  // See kFaultsLoseRenewals.
};

// Checks the lifetime of each lease. Rules:
// - "expired early": it was gone within a response's TTL from the invocation of that grant or renewal.
// - "holder outlived lease": it was gone within a prompt response's TTL from its arrival. A stock client
//   relies on the lease for that long.
// - "alive again": it was there after a client had seen it gone.
// - "never expired": it outlived its granted TTL in a healthy cluster.
Analysis CheckLeases(std::span<const LeaseOperation> history, const LeaseRules& rules = {});

}  // namespace cairn::jepsen
