#pragma once

#include <cstdint>

#include "kv/etcd/takeover/local_cluster.h"
#include "kv/etcd/takeover/source.h"

// Copies etcd's leases, which its watches do not report. Each function fails with errors::FollowConflict()
// once the FollowState is past `version`. They block, and may run on any thread.
namespace cairn::kv::etcd::takeover {

// Adds and removes leases. Makes one call to etcd for the list, and one for each new lease.
absl::Status MirrorLeases(LocalGroup& local, Source& source, std::uint64_t version);
// Copies every lease's TTL and remaining time, with one call for each.
absl::Status CopyLeaseTimes(LocalGroup& local, Source& source, std::uint64_t version);
// Gives every lease its whole TTL, as a new leader of etcd does.
absl::Status RestartLeases(LocalGroup& local, std::uint64_t version);

}  // namespace cairn::kv::etcd::takeover
