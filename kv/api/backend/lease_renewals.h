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

#include "kv/model/revision.h"
#include "raft/replica/group.h"

namespace cairn::kv::api {

// Replicates what clients do to keep their leases alive. What arrives while an entry is on its way is
// gathered for the next, until that one is applied here or some time has passed: a member that applies slowly
// must not let leases end that were renewed in time. So a renewal that comes alone leaves at once, and a
// million leases cost few entries.
//
// Thread-safe. `group` outlives it; it outlives every answer that is still to come from the group.
class LeaseRenewals {
 public:
  // The granted time to live in seconds, once the renewal is committed and applied here; 0: there is no such
  // lease. Called exactly once, from the caller's thread or one of the group's; must not block.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::int64_t> ttl_seconds)>;

  explicit LeaseRenewals(raft::Group& group) : group_(group) {}
  LeaseRenewals(const LeaseRenewals&) = delete;
  LeaseRenewals& operator=(const LeaseRenewals&) = delete;

  void Renew(LeaseId id, Done done);

  // To be called a few times a second: what has been gathered leaves, though no answer has come.
  void Tick(std::chrono::steady_clock::time_point now);

 private:
  struct Waiting {
    LeaseId id;
    Done done;
  };
  using Batch = std::vector<Waiting>;

  // `attempt` counts from 1.
  void Propose(Batch batch, int attempt);
  void Settled(Batch batch, int attempt, absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result);
  // What goes into an entry that leaves now; empty if none should.
  [[nodiscard]] Batch TakeNext(std::chrono::steady_clock::time_point now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  raft::Group& group_;
  absl::Mutex mu_;
  Batch waiting_ ABSL_GUARDED_BY(mu_);         // For the next entry. Invariant: empty if none is on its way.
  int on_their_way_ ABSL_GUARDED_BY(mu_) = 0;  // Entries.
  std::chrono::steady_clock::time_point proposed_at_ ABSL_GUARDED_BY(mu_);  // The last one.
};

}  // namespace cairn::kv::api
