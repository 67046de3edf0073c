#pragma once

#include <cstdint>
#include <deque>

#include "cmd/cairnctl/commands/history/differences.h"

namespace cairn::ctl {

// The writes that take keys back to an earlier state.
struct UndoPlan {
  enum class State : std::uint8_t { kPending, kWritten, kLeaseEnded, kChanged, kTooLarge, kLock, kLeased };
  struct Step {
    std::uint64_t offset;  // In `writes`.
    std::int64_t created;  // The create revision of the version to restore; 0 for a deletion.
    State state;
    bool exists;  // The key exists now.
  };

  DifferenceSpool writes;  // `before` is the key now, `after` the version to restore.
  // Deletions, then keys in the order in which they were created. So a key follows those that it depends on:
  // Kubernetes deletes an object whose owner is missing.
  std::deque<Step> steps;
  std::int64_t already_back = 0;  // Keys that were restored after the point `from`.

  [[nodiscard]] absl::StatusOr<KeyDifference> WriteOf(Step step) const { return writes.Read(step.offset); }
  [[nodiscard]] std::int64_t Count(State state) const;
};

struct UndoPoints {
  TimelinePoint to;    // The state to restore.
  TimelinePoint from;  // Later changes are kept.
  TimelinePoint now;
};

// The keys of running clients that an undo may write.
struct UndoScope {
  bool locks = false;   // Keys named after their lease, as in locks and elections.
  bool leased = false;  // Other keys with a live lease.
};

using LeaseCheck = absl::FunctionRef<absl::StatusOr<bool>(std::int64_t lease)>;

absl::StatusOr<UndoPlan> PlanUndo(const KeySelection& keys, const UndoPoints& points, LeaseCheck lease_exists,
                                  UndoScope scope);

}  // namespace cairn::ctl
