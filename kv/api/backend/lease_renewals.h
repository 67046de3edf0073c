#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "kv/lease/promises.h"
#include "kv/model/revision.h"
#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::kv::api {

// Batches lease keepalives into log entries, while the Lessor does not keep the leases (LeasePromises). A
// lone renewal is proposed at once. Those that arrive while an entry is in flight wait until it is applied
// here, but only briefly: slow applying must not expire a lease that was renewed in time.
// ClientLimits::renewals and the limit on streams bound those that wait.
//
// Thread-safe. `group` must outlive it, and it must outlive its pending callbacks from `group`.
class LeaseRenewals {
 public:
  // Receives the result once the renewal is applied here. Called exactly once, on the caller's or the group's
  // thread; must not block.
  using Done = absl::AnyInvocable<void(absl::StatusOr<AppliedRenewal>)>;

  explicit LeaseRenewals(raft::Group& group) : group_(group) {}
  LeaseRenewals(const LeaseRenewals&) = delete;
  LeaseRenewals& operator=(const LeaseRenewals&) = delete;

  void Renew(LeaseId id, Done done);

  // Call a few times a second: proposes an overdue batch even if an entry is still in flight.
  void Tick(std::chrono::steady_clock::time_point now);

 private:
  struct Waiting {
    LeaseId id;
    Done done;
  };
  using Batch = std::vector<Waiting>;

  // `attempt` counts from 1.
  void Propose(Batch batch, int attempt);
  void OnProposalDone(Batch batch, int attempt, absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result);
  // Returns the batch to propose now, which may be empty.
  [[nodiscard]] Batch TakeNext(std::chrono::steady_clock::time_point now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  raft::Group& group_;
  absl::Mutex mu_;
  Batch waiting_ ABSL_GUARDED_BY(mu_);  // Invariant: empty if no entry is in flight.
  int entries_in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  std::chrono::steady_clock::time_point proposed_at_ ABSL_GUARDED_BY(mu_);  // The latest proposal.
};

}  // namespace cairn::kv::api
