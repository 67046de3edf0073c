#pragma once

#include <absl/time/time.h>

#include <cstdint>
#include <vector>

#include "kv/etcd/takeover/source.h"

namespace cairn::kv::etcd::takeover {

absl::StatusOr<pb::LeaseTimeToLiveResponse> ReadTimeToLive(Source& source, std::int64_t lease);

// Renews leases at etcd, and returns their TTLs as in v1::LeasesRenewed. etcd blocks the whole stream at an
// overdue lease until it has revoked it, which the fence prevents. Such a renewal is deferred. Blocks; any
// thread.
absl::StatusOr<std::vector<std::int64_t>> RenewAtSource(Source& source,
                                                        const std::vector<std::int64_t>& leases,
                                                        absl::Time deadline);

}  // namespace cairn::kv::etcd::takeover
