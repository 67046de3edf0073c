#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/model/revision.h"
#include "raft/base/types.h"

namespace cairn::kv {

struct GrantedLease {
  std::int64_t ttl_seconds = 0;  // As granted.
  ClusterTime deadline;          // The lease cannot expire earlier.

  friend bool operator==(const GrantedLease&, const GrantedLease&) = default;
};

// All leases, indexed in memory by ID and by deadline. Attached keys are only on disk. The applier writes;
// any thread may read.
class LeaseTable {
 public:
  using Position = std::pair<ClusterTime, LeaseId>;  // In the order of deadlines.

  // REQUIRES: there is no lease `id`. `user` is for CountOf() alone, and is not stored.
  void Add(LeaseId id, const GrantedLease& lease, std::string_view user = {});
  // REQUIRES: there is a lease `id`.
  void SetDeadline(LeaseId id, ClusterTime deadline);
  void Remove(LeaseId id);

  [[nodiscard]] std::optional<GrantedLease> Find(LeaseId id) const;
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::size_t CountOf(std::string_view user) const;
  // Returns up to `max` leases after `after` with a deadline at or before `time`, earliest first.
  [[nodiscard]] std::vector<Position> DueBy(ClusterTime time, std::size_t max,
                                            const std::optional<Position>& after = {}) const;
  // Returns all leases, earliest deadline first. Not atomic: a concurrent renewal may not affect the order.
  [[nodiscard]] std::vector<LeaseId> ListByDeadline() const;

 private:
  using CountByUser = std::map<std::string, std::size_t, std::less<>>;

  mutable absl::Mutex mu_;
  absl::flat_hash_map<LeaseId, GrantedLease> leases_ ABSL_GUARDED_BY(mu_);
  // Invariant: one element per lease.
  absl::btree_set<Position> by_deadline_ ABSL_GUARDED_BY(mu_);
  CountByUser count_by_user_ ABSL_GUARDED_BY(mu_);  // Invariant: no count is 0.
  absl::flat_hash_map<LeaseId, CountByUser::iterator> users_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
