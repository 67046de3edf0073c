#include "kv/feature/etcd/takeover/lease_mirror.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/model/errors.h"
#include "kv/model/follow.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr std::int64_t kDeferredRenewal = -1;

// `pending` starts with the lease at which a stream has stalled. Returns whether that one is overdue.
absl::StatusOr<bool> DeferOverdue(Source& source, const std::vector<std::int64_t>& pending,
                                  TtlByLease& ttls) {
  CAIRN_ASSIGN_OR_RETURN(const auto first, ReadTimeToLive(source, pending.front()));
  if (first.grantedttl() == 0 || first.ttl() > 0) return false;
  ttls[pending.front()] = kDeferredRenewal;
  absl::Mutex mu;
  const auto check = [&](std::size_t i) {
    CAIRN_ASSIGN_OR_RETURN(const auto lease, ReadTimeToLive(source, pending[i + 1]));
    const absl::MutexLock lock(&mu);
    // etcd rounds towards zero, so a lease with the TTL 0 may still be renewable.
    if (lease.grantedttl() > 0 && lease.ttl() < 0) ttls[pending[i + 1]] = kDeferredRenewal;
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(CallConcurrently(pending.size() - 1, check));
  return true;
}

}  // namespace

absl::StatusOr<pb::LeaseTimeToLiveResponse> ReadTimeToLive(Source& source, std::int64_t lease) {
  pb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  return source.Read(&pb::Lease::Stub::LeaseTimeToLive, request);
}

absl::StatusOr<std::vector<std::int64_t>> RenewAtSource(Source& source,
                                                        const std::vector<std::int64_t>& leases,
                                                        MonotonicTime deadline) {
  TtlByLease ttls;
  std::vector<std::int64_t> pending = leases;
  const auto any_pending = [&] {
    std::erase_if(pending, [&](std::int64_t id) { return ttls.contains(id); });
    return !pending.empty();
  };
  for (std::chrono::milliseconds timeout{200}; any_pending();) {
    if (MonotonicNow() >= deadline) return errors::Timeout();
    CAIRN_ASSIGN_OR_RETURN(const TtlByLease renewed, source.Renew(pending, timeout));
    ttls.insert(renewed.begin(), renewed.end());
    if (!any_pending()) break;
    CAIRN_ASSIGN_OR_RETURN(const bool overdue, DeferOverdue(source, pending, ttls));
    if (!overdue && timeout < std::chrono::seconds(2)) timeout *= 2;  // etcd is slow, or far away.
  }
  std::vector<std::int64_t> ordered;
  ordered.reserve(leases.size());
  for (const std::int64_t id : leases) ordered.push_back(ttls[id]);
  return ordered;
}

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
