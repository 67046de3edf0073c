#pragma once

#include <string_view>

#include "cairn/follow.pb.h"
#include "kv/api/protocol/methods.h"
#include "kv/apply/database.h"

namespace cairn::kv::etcd::takeover {

inline constexpr std::string_view kMigrationService = "cairn.v1.Migration";

// The fields of the status that need no call to etcd.
cairn::v1::MigrationStatus MigrationStatusOf(const FollowState& state);

// The handlers are those of a member that does not follow etcd, or no longer does.
void AddMigrationMethods(api::MethodTable& methods, const KvDatabase& database);

}  // namespace cairn::kv::etcd::takeover
