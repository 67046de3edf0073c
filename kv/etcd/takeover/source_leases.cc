#include "kv/etcd/takeover/source_leases.h"

#include <absl/container/flat_hash_map.h>

#include "kv/model/errors.h"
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
                                                        absl::Time deadline) {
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

}  // namespace cairn::kv::etcd::takeover
