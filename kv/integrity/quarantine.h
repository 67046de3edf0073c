#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "kv/model/corruption_state.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Quarantines a member with corrupt data: logs the finding once, persists it across restarts, and transfers
// leadership away. Not thread-safe.
class Quarantine {
 public:
  struct Options {
    std::string directory;  // The data directory, where the finding is recorded.
    // Time between attempts to transfer leadership.
    std::chrono::milliseconds transfer_interval;
    std::function<bool()> is_only_voter;  // Whether this member is the only voter.
    std::function<bool()> can_self_repair = [] { return false; };
  };

  // The referenced arguments must outlive this object.
  Quarantine(const kv::CorruptionState& corruption_state, raft::Group& group, Options options)
      : corruption_state_(corruption_state), group_(group), options_(std::move(options)) {}

  // Enforces the quarantine if the data is corrupt. Returns true if the data is intact.
  bool CheckIntact(std::chrono::steady_clock::time_point now);

  // Logs and persists the finding, if there is one. Idempotent.
  void PersistFinding();

 private:
  const kv::CorruptionState& corruption_state_;
  raft::Group& group_;
  const Options options_;
  bool persisted_ = false;
  std::chrono::steady_clock::time_point next_transfer_{};
};

}  // namespace cairn::kv
