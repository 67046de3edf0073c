#pragma once

#include <absl/status/status.h>
#include <absl/strings/cord.h>

#include <functional>
#include <optional>
#include <string>

#include "kv/api/backend/options.h"
#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/datadir/repair_files.h"
#include "kv/integrity/damage.h"
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::repair {

enum class IfRepairFails : std::uint8_t {
  kRetry,       // The member cannot run.
  kQuarantine,  // The member can run in quarantine, where it votes.
};

// The parts of a member's configuration that an offline repair uses.
struct RepairEnvironment {
  ApiOptions api;  // Only the listen addresses are used.
  DatabaseOptions database;
  raft::TlsCredentialsFor peer_credentials;
  std::function<void()> reload_tls;
};

// Called with the data directory locked, because it may write self-signed certificates there.
using OpenRepairEnvironment = std::function<absl::StatusOr<RepairEnvironment>()>;

// Repairs the data directory of a stopped member. On OK, start the member; an error names the operator's next
// step. May block indefinitely for a majority. The process may be killed at any point.
absl::Status RepairOffline(const Settings& settings, const OpenRepairEnvironment& open_environment,
                           Damage damage, IfRepairFails if_fails, RepairHistory& history);

}  // namespace cairn::kv::repair
