#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <string>

#include "kv/model/corruption_state.h"

namespace cairn::kv {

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
