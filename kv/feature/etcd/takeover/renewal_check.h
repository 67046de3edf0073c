#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "kv/feature/etcd/takeover/local_cluster.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {

// Finds the clients that still renew their leases at etcd. The fence does not stop them, so each would keep
// its lock there after cairn has given it to another.
//
// A renewal through cairn moves the lease's deadline in both clusters. A later deadline at etcd therefore
// shows a direct renewal, or an election there. Thread-safe.
class RenewalCheck {
 public:
  RenewalCheck(LocalGroup& local, Source& source) : local_(local), source_(source) {}

  // To be called about once a second on every member, with the Raft term of a response from etcd.
  void OnTerm(std::uint64_t term);

  // FailedPrecondition names such a lease. Returns at once if there is none. A lease whose client may just
  // have moved or stopped is watched until that shows. REQUIRES: this member leads, and the leases' times
  // were not copied since they were last renewed.
  absl::Status Run(std::uint64_t version);

 private:
  struct Renewal {
    LeaseId lease;
    std::int64_t ttl_seconds = 0;
    MonotonicTime time;  // Up to a second early.
  };

  absl::StatusOr<std::vector<Renewal>> FindDirectRenewals(const std::vector<LeaseId>& leases,
                                                          std::uint64_t version);
  // A lease that seems to have been renewed at etcd up to this time may have been extended by an election.
  MonotonicTime EndOfLastElection();

  LocalGroup& local_;
  Source& source_;
  absl::Mutex mu_;
  std::optional<std::uint64_t> term_ ABSL_GUARDED_BY(mu_);
  MonotonicTime elected_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::etcd::takeover
