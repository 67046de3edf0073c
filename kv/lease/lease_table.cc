#include "kv/lease/lease_table.h"

#include <absl/container/flat_hash_set.h>

#include "raft/base/assert.h"

namespace cairn::kv {

void LeaseTable::Add(LeaseId id, const GrantedLease& lease, std::string_view user) {
  absl::MutexLock lock(&mu_);
  const bool added = leases_.try_emplace(id, lease).second;
  CAIRN_ASSERT(added, "lease {} granted twice", id);
  by_deadline_.emplace(lease.deadline, id);
  if (user.empty()) return;
  const auto count = count_by_user_.try_emplace(std::string(user)).first;
  ++count->second;
  users_.emplace(id, count);
}

void LeaseTable::SetDeadline(LeaseId id, ClusterTime deadline) {
  absl::MutexLock lock(&mu_);
  const auto found = leases_.find(id);
  CAIRN_ASSERT(found != leases_.end(), "no lease {} to renew", id);
  by_deadline_.erase({found->second.deadline, id});
  found->second.deadline = deadline;
  by_deadline_.emplace(deadline, id);
}

void LeaseTable::Remove(LeaseId id) {
  absl::MutexLock lock(&mu_);
  const auto found = leases_.find(id);
  CAIRN_ASSERT(found != leases_.end(), "no lease {} to end", id);
  by_deadline_.erase({found->second.deadline, id});
  leases_.erase(found);
  if (const auto user = users_.extract(id); user && --user.mapped()->second == 0)
    count_by_user_.erase(user.mapped());
}

std::optional<GrantedLease> LeaseTable::Find(LeaseId id) const {
  absl::MutexLock lock(&mu_);
  const auto found = leases_.find(id);
  if (found == leases_.end()) return std::nullopt;
  return found->second;
}

std::size_t LeaseTable::size() const {
  absl::MutexLock lock(&mu_);
  return leases_.size();
}

std::size_t LeaseTable::CountOf(std::string_view user) const {
  absl::MutexLock lock(&mu_);
  const auto found = count_by_user_.find(user);
  return found == count_by_user_.end() ? 0 : found->second;
}

std::vector<LeaseTable::Position> LeaseTable::DueBy(ClusterTime time, std::size_t max,
                                                    const std::optional<Position>& after) const {
  std::vector<Position> due;
  absl::MutexLock lock(&mu_);
  auto it = after ? by_deadline_.upper_bound(*after) : by_deadline_.begin();
  for (; it != by_deadline_.end() && it->first <= time && due.size() < max; ++it) due.push_back(*it);
  return due;
}

std::vector<LeaseId> LeaseTable::ListByDeadline() const {
  constexpr std::size_t kSlice = 4096;  // Bounds how long the lock blocks the applier.
  constexpr ClusterTime kNever{UINT64_MAX};
  std::vector<LeaseId> ids;
  absl::flat_hash_set<LeaseId> seen;  // A lease renewed between slices appears again.
  for (auto slice = DueBy(kNever, kSlice); !slice.empty(); slice = DueBy(kNever, kSlice, slice.back())) {
    for (const auto& [deadline, id] : slice) {
      if (seen.insert(id).second) ids.push_back(id);
    }
  }
  return ids;
}

}  // namespace cairn::kv
