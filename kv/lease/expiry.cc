#include "kv/lease/expiry.h"

#include <algorithm>

namespace cairn::kv {

std::vector<LeaseId> ExpiryQueue::Next(const LeaseTable& leases, ClusterTime time, std::size_t per_entry,
                                       Hold hold) {
  std::vector<LeaseId> due;
  const auto take = [&] {
    for (; !pass_.empty() && due.size() < per_entry; pass_.pop_back()) {
      const LeaseId id = pass_.back();
      const std::optional<GrantedLease> lease = leases.Find(id);
      // A renewed lease returns in a later pass, so that it cannot keep this one from ending.
      if (!lease || LeaseTable::Position(lease->deadline, id) > taken_) continue;
      const std::optional<ClusterTime> until = hold(id, *lease);
      until ? static_cast<void>(held_.emplace(*until, id)) : due.push_back(id);
    }
  };
  take();
  if (due.size() < per_entry) {
    BeginPass(leases, time, per_entry);
    take();
  }
  // The chosen leases stay in the pass, because their entry may fail, or expire only some of them.
  pass_.insert(pass_.end(), due.rbegin(), due.rend());
  return due;
}

void ExpiryQueue::BeginPass(const LeaseTable& leases, ClusterTime time, std::size_t per_entry) {
  const std::size_t max = kMaxPassEntries * per_entry;
  // Held leases fill at most half of a pass, so that those which keep waiting delay no others.
  for (; !held_.empty() && held_.begin()->first <= time && pass_.size() < max / 2; held_.erase(held_.begin()))
    pass_.push_back(held_.begin()->second);
  for (const LeaseTable::Position& position : leases.DueBy(time, max - pass_.size(), taken_)) {
    pass_.push_back(position.second);
    taken_ = position;
  }
  if (pass_.size() >= kMinPassEntries * per_entry) std::ranges::sort(pass_);
  std::ranges::reverse(pass_);
}

}  // namespace cairn::kv
