#pragma once

#include <functional>
#include <string>
#include <utility>

#include "kv/model/member_health.h"

namespace cairn::kv {

// Quarantines a member with corrupt data: logs the finding once, and persists it across restarts.
// Not thread-safe.
class Quarantine {
 public:
  struct Options {
    std::string directory;                // The data directory, where the finding is recorded.
    std::function<bool()> is_only_voter;  // Whether this member is the only voter.
    std::function<bool()> can_self_repair = [] { return false; };
  };

  // The referenced arguments must outlive this object.
  Quarantine(const kv::CorruptionState& corruption_state, Options options)
      : corruption_state_(corruption_state), options_(std::move(options)) {}

  // Enforces the quarantine if the data is corrupt. Returns true if the data is intact.
  bool CheckIntact();

  // Logs and persists the finding, if there is one. Idempotent.
  void PersistFinding();

 private:
  const kv::CorruptionState& corruption_state_;
  const Options options_;
  bool logged_ = false;
  bool persisted_ = false;
};

}  // namespace cairn::kv
