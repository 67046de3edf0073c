#pragma once

#include <absl/status/statusor.h>

#include "kv/auth/state.h"
#include "kv/etcd/format/bolt_writer.h"
#include "kv/etcd/format/etcd_snapshot.h"

namespace cairn::kv::etcd {

// Users with their password hashes, roles, and whether auth is enabled: etcd's three auth buckets.
absl::StatusOr<auth::State> ReadAuthBuckets(Snapshot& source);
absl::Status WriteAuthBuckets(const auth::State& state, bolt::Writer& out);

}  // namespace cairn::kv::etcd
