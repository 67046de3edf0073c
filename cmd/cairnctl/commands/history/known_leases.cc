#include "cmd/cairnctl/commands/history/known_leases.h"

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kListLeasesAfter = 256;  // From here on, one list is faster than a call for each.

}  // namespace

absl::StatusOr<bool> KnownLeases::Exists(std::int64_t lease) {
  if (const auto found = exists_.find(lease); found != exists_.end()) return found->second;
  if (listed_) return false;
  kv::client::Lease& leases = context_.client().lease();
  CAIRN_ASSIGN_OR_RETURN(
      const pb::LeaseTimeToLiveResponse response,
      leases.TimeToLive(lease, kv::client::AttachedKeys::kLeaveOut, context_.call_options()));
  exists_[lease] = response.ttl() >= 0;
  if (exists_.size() == kListLeasesAfter) {
    // The caller may lack the permission to list them.
    if (const auto all = leases.List(context_.call_options()); all.ok()) {
      for (const pb::LeaseStatus& each : all->leases()) exists_[each.id()] = true;
      listed_ = true;
    }
  }
  return response.ttl() >= 0;
}

}  // namespace cairn::ctl
