#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "kv/model/revision.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// The time until which a lease is certain to exist, unless it is revoked.
struct LeasePromise {
  using Time = std::chrono::steady_clock::time_point;

  // The grace period of releases up to 0.6.0, with their default election timeout.
  static constexpr std::chrono::milliseconds kEarlierGrace{300};

  // For a lease whose TTL began at `start` or later.
  static LeasePromise From(Time start, std::int64_t ttl_seconds,
                           std::chrono::milliseconds grace = kEarlierGrace);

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

// Renews leases at the leader's Lessor for a member's clients, and decides what they may be told (ADR 8).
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
  void RenewAtOnce(LeaseId id, Done done);  // Does not wait for other renewals to share its entry.
  // Yields the time until the lease's deadline, without the grace period. Unimplemented without a Lessor.
  void Inspect(LeaseId id, Done done);

  // The grace period of the leader that responded last.
  [[nodiscard]] std::chrono::milliseconds grace() const { return grace_; }

  // The renewals that no entry of this member's carried.
  [[nodiscard]] std::uint64_t renewed_by_calls() const { return renewed_by_calls_; }

  // Call ten times a second: repeats the requests that had no usable result.
  void Tick();
  // Fails those requests instead, now and later.
  void Stop();

 private:
  struct Request {
    LeaseId id;
    bool renews = false;
    bool at_once = false;
    Done done;
    Time began;
  };

  void Send(Request request);
  void OnResponse(Request request, Time sent, const absl::StatusOr<std::string>& body);
  void SendThroughLog(Request request);
  void OnPromise(Request request, const LeasePromise& promise);
  [[nodiscard]] bool IsUsable(const Request& request, const LeasePromise& promise);
  void Repeat(Request request);

  raft::Group& group_;
  const RenewInLog renew_in_log_;
  const std::function<Time()> now_;
  std::atomic<std::uint64_t> renewed_by_calls_{0};
  std::atomic<std::chrono::milliseconds> grace_{LeasePromise::kEarlierGrace};

  absl::Mutex mu_;
  std::vector<Request> repeated_ ABSL_GUARDED_BY(mu_);     // The callers bound their requests.
  std::optional<Time> shortened_at_ ABSL_GUARDED_BY(mu_);  // The last promise of less than the granted TTL.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::kv
