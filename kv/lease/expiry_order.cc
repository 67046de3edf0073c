#include "kv/lease/expiry_order.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace cairn::kv {

std::vector<LeaseId> ExpiryOrder::Next(const LeaseTable& leases, ClusterTime time) {
  std::vector<LeaseId> due = NextInPass(leases, time);
  if (!due.empty()) return due;
  due = leases.DueBy(time, kMaxPassEntries * per_entry_);
  if (due.size() < kMinPassEntries * per_entry_) {
    due.resize(std::min(due.size(), per_entry_));
    return due;
  }
  pass_ = std::move(due);
  std::ranges::sort(pass_, std::greater());
  return NextInPass(leases, time);
}

std::vector<LeaseId> ExpiryOrder::NextInPass(const LeaseTable& leases, ClusterTime time) {
  std::vector<LeaseId> due;
  for (; !pass_.empty() && due.size() < per_entry_; pass_.pop_back()) {
    const std::optional<GrantedLease> lease = leases.Find(pass_.back());
    if (lease && lease->deadline <= time) due.push_back(pass_.back());
  }
  // The entry may fail, or leave some of them for the next one.
  pass_.insert(pass_.end(), due.rbegin(), due.rend());
  return due;
}

}  // namespace cairn::kv
