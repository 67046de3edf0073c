#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>

#include "kv/feature/recovery/archive/format.h"
#include "kv/store/writer.h"

// The state that changes without a revision: leases, users, roles, quotas and the cluster version.
namespace cairn::kv::recovery::archive {

using Rows = std::map<std::string, std::string>;

inline constexpr std::string_view kLeaseRowPrefix = "lease/";
std::string LeaseRowName(LeaseId id);

// `snapshot` may be null.
absl::StatusOr<Rows> ReadRows(OrderedKv& kv, const KvSnapshot* snapshot);

void ApplyRow(const pb::Record& record, Rows& rows);

// Replaces the store's rows and ends its sessions. Leases restart with their full TTL. `end_entry` is called
// after each change. On the writer's thread. REQUIRES: the writer's batch is committed.
absl::Status InstallRows(Rows rows, Writer& writer, absl::FunctionRef<absl::Status()> end_entry);

}  // namespace cairn::kv::recovery::archive
