#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <cstdint>
#include <optional>
#include <string>

#include "kv/model/member.h"
#include "kv/model/member_health.h"

namespace cairn::kv {

// The two files of a data directory that self-repair keeps. No safety rule depends on them, so one that is
// missing or damaged reads as empty.

// The file `members`: voters and peer URLs, for when the store does not open. Skips an unchanged list.
absl::Status RecordMembers(const std::string& directory, Members members);
std::optional<Members> ReadRecordedMembers(const std::string& directory);

// The file `repairs`. An attempt begins when a healthy majority has been found.
struct RepairHistory {
  std::uint64_t completed = 0;
  std::uint64_t attempts = 0;  // Consecutive attempts, each within an hour of the previous one.
  absl::Time last_attempt = absl::UnixEpoch();
  std::string cause = {};  // The damage that led to the last attempt.

  void AddAttempt(absl::Time now, std::string_view why);
  [[nodiscard]] std::uint64_t RecentAttempts(absl::Time now) const;
  [[nodiscard]] bool BacksOff(absl::Time now) const;
  [[nodiscard]] absl::Duration DelayLeft(absl::Time now) const;

  friend bool operator==(const RepairHistory&, const RepairHistory&) = default;
};

absl::Status RecordRepairHistory(const std::string& directory, const RepairHistory& history);
RepairHistory ReadRepairHistory(const std::string& directory);

// The `damaged` file of a data directory. It records detected corruption, so that the member stays
// quarantined after a restart.

struct DamageFinding {
  CorruptionKind kind = CorruptionKind::kDivergence;
  std::string text = {};  // Empty if nothing was found.
};

// Durable when OK is returned.
absl::Status RecordFinding(const std::string& directory, const DamageFinding& finding);
absl::StatusOr<DamageFinding> ReadFinding(const std::string& directory);

absl::Status ClearFinding(const std::string& directory);  // Durable when OK is returned.

}  // namespace cairn::kv
