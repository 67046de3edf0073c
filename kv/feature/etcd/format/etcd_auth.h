#pragma once

#include <absl/status/statusor.h>

#include "kv/auth/state.h"
#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"

namespace cairn::kv::etcd {

// Users with their password hashes, roles, and whether auth is enabled: etcd's three auth buckets. DataLoss
// for a damaged row. Each runs on the thread that owns the file. REQUIRES: `out` has no unfinished bucket.
absl::StatusOr<auth::State> ReadAuthBuckets(Snapshot& source);
absl::Status WriteAuthBuckets(const auth::State& state, bolt::BucketWriter& out);

}  // namespace cairn::kv::etcd
