#pragma once

#include <atomic>
#include <cstdint>
#include <cstdlib>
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

// A wall clock that moves by more than this against the monotonic clock has stepped.
inline constexpr std::int64_t kClockStepMs = 2000;
// A reading that StampClock rejects.
inline constexpr WallTime kUntrustedReading{1};

// Withholds a wall clock's readings after a step, until it steps back or the step has lasted for a minute. So
// a clock that is briefly wrong gives revisions no time instead of a wrong one. Thread-safe.
class StepFilter {
 public:
  StepFilter(WallTime wall, std::int64_t monotonic_ms)
      : offset_(wall.value() - monotonic_ms), trusted_at_(monotonic_ms) {}

  [[nodiscard]] WallTime Filter(WallTime wall, std::int64_t monotonic_ms) const {
    return std::abs(wall.value() - monotonic_ms - offset_) <= kClockStepMs ? wall : kUntrustedReading;
  }

  // Must be called regularly.
  void Track(WallTime wall, std::int64_t monotonic_ms) {
    if (Filter(wall, monotonic_ms) != wall && monotonic_ms - trusted_at_ < kAcceptAfterMs) return;
    offset_ = wall.value() - monotonic_ms;
    trusted_at_ = monotonic_ms;
  }

 private:
  static constexpr std::int64_t kAcceptAfterMs = 60'000;

  std::atomic<std::int64_t> offset_;
  std::atomic<std::int64_t> trusted_at_;
};

}  // namespace cairn::kv
