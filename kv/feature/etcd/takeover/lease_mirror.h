// Copies etcd's leases, which its watches do not report. Each function that proposes fails with
// errors::FollowConflict() once the FollowState is past `version`. They block, and may run on any thread.
#pragma once

#include <absl/time/time.h>

#include <cstdint>
#include <vector>

#include "kv/feature/etcd/takeover/local_cluster.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {

// Adds and removes leases. Makes one call to etcd for the list, and one for each new lease.
absl::Status MirrorLeases(LocalGroup& local, Source& source, std::uint64_t version);
// Copies every lease's TTL and remaining time, with one call for each.
absl::Status CopyLeaseTimes(LocalGroup& local, Source& source, std::uint64_t version);
// Gives every lease its whole TTL, as a new leader of etcd does.
absl::Status RestartLeases(LocalGroup& local, std::uint64_t version);

absl::StatusOr<pb::LeaseTimeToLiveResponse> ReadTimeToLive(Source& source, std::int64_t lease);

// Renews leases at etcd, and returns their TTLs as in v1::LeasesRenewed. etcd blocks the whole stream at an
// overdue lease until it has revoked it, which the fence prevents. Such a renewal is deferred. Blocks; any
// thread.
absl::StatusOr<std::vector<std::int64_t>> RenewAtSource(Source& source,
                                                        const std::vector<std::int64_t>& leases,
                                                        MonotonicTime deadline);

}  // namespace cairn::kv::etcd::takeover
