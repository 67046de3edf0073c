#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "kv/apply/database.h"
#include "kv/etcd/format/etcd_wal.h"
#include "kv/etcd/swap/etcd_release.h"

namespace cairn::kv::etcd::swap {

struct AccessRules {
  std::uint64_t auth_revision = 0;  // etcd's current one.
  PossibleChecks checks = {};
};

// Whether etcd's applier would permit `request` in the state of `database`. Unlike cairn's, it rejects key
// operations from an older auth revision, and does not check compactions, alarms and lease grants.
// For a transaction it includes NOSPACE. FailedPrecondition: the possible releases disagree. No thread may
// write to `database` during the call.
absl::StatusOr<bool> EtcdPermits(const EtcdRequest& request, const AccessRules& rules, KvDatabase& database);

// Whether each of the raised alarms on its own makes every possible release reject `request`.
absl::StatusOr<bool> EachAlarmRejects(const EtcdRequest& request, const AccessRules& rules,
                                      const Alarms& alarms);

}  // namespace cairn::kv::etcd::swap
