#include "kv/etcd/takeover/lease_mirror.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/etcd/takeover/source_leases.h"
#include "kv/model/monotonic_time.h"
#include "kv/model/provisional_lease.h"

namespace cairn::kv::etcd::takeover {
namespace {

using CopiedLease = v1::SourceLeases::Lease;

// Small, since the time between reading a lease and applying the entry is added to the lease.
constexpr std::size_t kLeasesPerEntry = 1024;

absl::Status ProposeLeases(LocalGroup& local, std::uint64_t version, const std::vector<LeaseId>& ids,
                           absl::FunctionRef<absl::Status(CopiedLease&)> fill) {
  for (std::size_t first = 0; first < ids.size(); first += kLeasesPerEntry) {
    CAIRN_RETURN_IF_ERROR(local.CheckLeads(version));
    const std::size_t count = std::min(kLeasesPerEntry, ids.size() - first);
    v1::SourceLeases command;
    command.set_state_version(version);
    for (std::size_t i = 0; i < count; ++i) command.add_leases()->set_id(ids[first + i].value());
    CAIRN_RETURN_IF_ERROR(CallConcurrently(
        count, [&](std::size_t i) { return fill(*command.mutable_leases(static_cast<int>(i))); }));
    CAIRN_RETURN_IF_ERROR(local.Propose(CommandKind::kSourceLeases, command.SerializeAsString()));
  }
  return absl::OkStatus();
}

absl::Status ReadLease(Source& source, CopiedLease& lease) {
  CAIRN_ASSIGN_OR_RETURN(const auto response, ReadTimeToLive(source, lease.id()));
  lease.set_ttl(response.grantedttl());
  lease.set_remaining(std::min(response.ttl(), response.grantedttl()) + 1);  // etcd rounds down.
  return absl::OkStatus();
}

}  // namespace

absl::Status MirrorLeases(LocalGroup& local, Source& source, std::uint64_t version) {
  const std::vector<LeaseId> known = local.database().reader().Leases();
  absl::flat_hash_set<LeaseId> gone(known.begin(), known.end());
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint, source.CurrentEndpoint());
  CAIRN_ASSIGN_OR_RETURN(const auto listed,
                         source.Read(&pb::Lease::Stub::LeaseLeases, pb::LeaseLeasesRequest(), endpoint));
  const std::shared_ptr<const LeaseTable> table = local.database().leases().leases;
  std::vector<LeaseId> changed;
  for (const pb::LeaseStatus& lease : listed.leases()) {
    const LeaseId id{lease.id()};
    if (gone.erase(id) == 0 ||
        table->Find(id).value_or(GrantedLease()).ttl_seconds == kProvisionalLeaseSeconds)
      changed.push_back(id);
  }
  if (!gone.empty() && local.phase() != FollowPhase::kLoading) {  // The leases' keys are deleted first.
    CAIRN_ASSIGN_OR_RETURN(const Revision current, source.CurrentRevision());
    CAIRN_RETURN_IF_ERROR(local.AwaitRevision(current, MonotonicNow() + absl::Seconds(5)));
  }
  changed.insert(changed.end(), gone.begin(), gone.end());
  CAIRN_RETURN_IF_ERROR(ProposeLeases(local, version, changed, [&](CopiedLease& lease) {
    return gone.contains(LeaseId{lease.id()}) ? absl::OkStatus() : ReadLease(source, lease);
  }));
  // TimeToLive reads the local state of etcd's leader, which may apply a grant later than a follower.
  if (local.phase() == FollowPhase::kFencing &&
      local.database().leases().leases->size() != static_cast<std::size_t>(listed.leases_size())) {
    return absl::UnavailableError("etcd lists a lease that its leader does not know");
  }
  return absl::OkStatus();
}

absl::Status CopyLeaseTimes(LocalGroup& local, Source& source, std::uint64_t version) {
  return ProposeLeases(local, version, local.database().reader().Leases(),
                       [&](CopiedLease& lease) { return ReadLease(source, lease); });
}

absl::Status RestartLeases(LocalGroup& local, std::uint64_t version) {
  const std::shared_ptr<const LeaseTable> table = local.database().leases().leases;
  return ProposeLeases(local, version, table->ListByDeadline(), [&](CopiedLease& lease) {
    lease.set_ttl(table->Find(LeaseId{lease.id()}).value_or(GrantedLease()).ttl_seconds);
    lease.set_remaining(lease.ttl());
    return absl::OkStatus();
  });
}

}  // namespace cairn::kv::etcd::takeover
