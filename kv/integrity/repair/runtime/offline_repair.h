#pragma once

#include "kv/config/settings.h"
#include "kv/datadir/repair_files.h"
#include "kv/integrity/repair/runtime/damage.h"
#include "kv/node/resources/resources.h"

namespace cairn::node {

enum class IfRepairFails : std::uint8_t {
  kRetry,       // The member cannot run.
  kQuarantine,  // It can run in quarantine, where it votes.
};

// Repairs the data directory of a member that is not running. OK: start the member. An error says what the
// operator has to do. It may wait for a majority without end; the process may be killed at any point.
absl::Status RepairOffline(const Settings& settings, const Resources& resources, Damage damage,
                           IfRepairFails if_fails, RepairHistory& history);

}  // namespace cairn::node
