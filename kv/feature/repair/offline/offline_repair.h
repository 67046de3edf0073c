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
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::repair {

// The corruption that a repair has to remove.
struct Damage {
  std::string cause;
  bool in_store = true;  // Otherwise only log entries are known to be lost.
};

inline constexpr char kDamageAdvice[] =
    "put a new member in this one's place ('cairnctl member replace'), or, if there is no other one, restore "
    "a backup ('cairnctl snapshot restore')";

inline constexpr char kDamagePayload[] = "cairn/damage";

// Marks a DataLoss error of Node::Start() as repairable. Other errors are returned unchanged.
inline absl::Status MarkDamage(absl::Status status, bool in_store) {
  if (absl::IsDataLoss(status)) status.SetPayload(kDamagePayload, absl::Cord(in_store ? "store" : "log"));
  return status;
}

inline std::optional<Damage> DamageOf(const absl::Status& status) {
  const auto part = status.GetPayload(kDamagePayload);
  if (!part) return std::nullopt;
  return Damage{.cause = std::string(MessageOf(status)), .in_store = *part == "store"};
}

// A finding in the Raft log starts with the log directory's path.
inline Damage DamageOfFinding(const std::string& finding, const std::string& log_directory) {
  return {.cause = finding, .in_store = !finding.starts_with(log_directory + ": ")};
}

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
