#pragma once

#include <cstdint>
#include <vector>

#include "kv/model/stamp.h"

namespace cairn::kv {

// Readings may be out of order by this much: clocks differ, and a request can wait for a leader.
inline constexpr std::int64_t kClockToleranceMs = 15'000;

// Turns the clock readings in the log into times that never decrease. A step forward cannot be told from an
// idle period, so it is accepted, and withdrawn if later readings contradict it. Deterministic.
struct StampClock {
  // Revisions below `revision` with a later time than `time` have an unknown time.
  struct Withdrawal {
    Revision revision;
    WallTime time;

    friend bool operator==(const Withdrawal&, const Withdrawal&) = default;
  };

  WallTime latest = kUnknownTime;
  WallTime before_step = kUnknownTime;  // `latest` before the last step forward beyond the tolerance.
  std::int64_t since_step = 0;          // Readings accepted from that step on.
  WallTime first_behind = kUnknownTime;
  std::int64_t behind = 0;                   // Consecutive readings that were rejected as too early.
  std::vector<Withdrawal> withdrawals = {};  // Ascending in both fields.

  // Returns the time of `revision`, which is unknown if `reading` is not credible.
  WallTime Advance(Revision revision, WallTime reading);
  [[nodiscard]] bool IsWithdrawn(const StampRun& run) const;

  friend bool operator==(const StampClock&, const StampClock&) = default;
};

}  // namespace cairn::kv
