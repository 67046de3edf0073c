#pragma once

#include <absl/status/status.h>
#include <absl/strings/cord.h>

#include <optional>
#include <string>

#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/datadir/repair_files.h"
#include "kv/integrity/damage.h"
#include "kv/node/ports.h"
#include "raft/base/status.h"

namespace cairn::kv::repair {

enum class IfRepairFails : std::uint8_t {
  kRetry,       // The member cannot run.
  kQuarantine,  // The member can run in quarantine, where it votes.
};

// Repairs the data directory of a stopped member. On OK, start the member; an error names the operator's next
// step. May block indefinitely for a majority. The process may be killed at any point.
absl::Status RepairOffline(const Settings& settings, node::Ports& ports, const DatabaseOptions& database,
                           Damage damage, IfRepairFails if_fails, RepairHistory& history);

}  // namespace cairn::kv::repair
