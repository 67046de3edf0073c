#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>

#include "kv/lease/promises.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

class Cluster;

// Holds one lease after the other, as etcd's Go client does. It believes in a lease until the arrival of the
// last response plus the TTL in that response, and the Oracle checks that the lease lasts as long. It renews
// after a third of that time, and repeats its request every half second until there is a response.
class Holder {
 public:
  // `number` is unique. Without a `member`, it moves to a random one after each failure.
  Holder(Cluster& cluster, std::uint64_t number, std::int64_t ttl, std::optional<std::uint64_t> member = {})
      : cluster_(cluster),
        ttl_(ttl),
        fixed_member_(member),
        last_id_(-static_cast<std::int64_t>(number) * 1'000'000) {}

  // It runs until Die(), or until the cluster is healed.
  void Start();
  void Die() { alive_ = false; }

  // The lease that it believes in, or did when it died.
  [[nodiscard]] std::optional<std::int64_t> lease() const { return lease_; }
  [[nodiscard]] std::uint64_t leases_lost() const { return leases_lost_; }
  // The responses with less than the whole TTL, and the time of the last response.
  [[nodiscard]] std::uint64_t shortened() const { return shortened_; }
  [[nodiscard]] SimClock::Micros responded_at() const { return responded_at_; }

 private:
  void Step();
  void Grant();
  void Renew(std::int64_t id);
  void OnPromise(std::int64_t id, std::uint64_t member, const absl::StatusOr<kv::LeasePromise>& promise);

  Cluster& cluster_;
  const std::int64_t ttl_;
  const std::optional<std::uint64_t> fixed_member_;
  std::int64_t last_id_;
  bool alive_ = true;
  std::optional<std::uint64_t> member_;
  std::optional<std::int64_t> lease_;
  SimClock::Micros send_at_ = 0;
  SimClock::Micros believes_until_ = 0;
  std::uint64_t leases_lost_ = 0;
  std::uint64_t shortened_ = 0;
  SimClock::Micros responded_at_ = 0;
};

}  // namespace cairn::sim
