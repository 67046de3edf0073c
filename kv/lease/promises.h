#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "kv/model/revision.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// The time until which a lease is certain to exist, unless it is revoked.
struct LeasePromise {
  using Time = std::chrono::steady_clock::time_point;

  // A promise that is not the leader's may be this much older than its TTL allows. It is within kLeaseGrace,
  // but etcd, while it is followed, has no grace period.
  static constexpr std::chrono::milliseconds kAllowance{300};

  // For a lease whose TTL began at `start` or later.
  static LeasePromise From(Time start, std::int64_t ttl_seconds);

  // The TTL for a response that is sent at `now`: the whole seconds left, and at most the granted TTL.
  [[nodiscard]] std::int64_t SecondsAt(Time now) const;

  std::int64_t ttl_seconds = 0;  // As granted; 0 if the lease does not exist.
  // The end is `start + duration`, which the clock cannot represent for the longest TTLs.
  Time start = {};
  std::chrono::milliseconds duration = {};
};

// The result of a renewal that a member has proposed itself.
struct AppliedRenewal {
  std::int64_t ttl_seconds = 0;                       // As granted; 0 if the lease does not exist.
  std::optional<std::chrono::milliseconds> age = {};  // Of the TTL. Empty: as old as the proposal.
};

// Renews leases at the leader's Lessor for a member's clients, and decides what they may be told
// (docs/internals/leases.md).
//
// A client counts a TTL from the arrival of the response. So a promise is counted from the moment at which
// this member asked, and every delay on the way shortens it. A client reads a TTL of 0 as "gone", so a
// renewal with less than a second left is repeated instead of answered.
//
// Thread-safe. It must outlive the callbacks that it passes on.
class LeasePromises {
 public:
  using Time = LeasePromise::Time;
  // Called exactly once, on any thread; must not block.
  using Done = absl::AnyInvocable<void(absl::StatusOr<LeasePromise>)>;
  // Proposes a renewal, and reports it once it is applied on this member.
  using RenewInLog = std::function<void(LeaseId, absl::AnyInvocable<void(absl::StatusOr<AppliedRenewal>)>)>;

  // `group` outlives it. `renew_in_log` is for a cluster that follows etcd.
  LeasePromises(raft::Group& group, RenewInLog renew_in_log, std::function<Time()> now)
      : group_(group), renew_in_log_(std::move(renew_in_log)), now_(std::move(now)) {}
  LeasePromises(const LeasePromises&) = delete;
  LeasePromises& operator=(const LeasePromises&) = delete;

  // Yields a promise of at least a second, or one for a missing lease. Errors are those of raft::Group.
  void Renew(LeaseId id, Done done);
  // Yields the time until the lease's end, without the grace period. Unimplemented without a Lessor.
  void Inspect(LeaseId id, Done done);

  // The renewals that no entry of this member's carried.
  [[nodiscard]] std::uint64_t renewed_by_calls() const { return renewed_by_calls_; }

  // From now on, no request is repeated.
  void Stop() { stopped_ = true; }

 private:
  struct Request {
    LeaseId id;
    bool renews = false;
    Done done;
    Time began;
  };

  void Send(Request request);
  void OnResponse(Request request, Time sent, const absl::StatusOr<std::string>& body);
  void SendThroughLog(Request request);
  void Repeat(Request request);

  raft::Group& group_;
  const RenewInLog renew_in_log_;
  const std::function<Time()> now_;
  std::atomic<std::uint64_t> renewed_by_calls_{0};
  std::atomic<bool> stopped_{false};
};

}  // namespace cairn::kv
