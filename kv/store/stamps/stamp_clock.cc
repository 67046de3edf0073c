#include "kv/store/stamps/stamp_clock.h"

#include <algorithm>

namespace cairn::kv {
namespace {

constexpr WallTime kEarliestReading{1'577'836'800'000};  // 2020. An earlier clock was never set.
// If all readings are behind for this long, the clocks were set back.
constexpr std::int64_t kSetBackAfterMs = 300'000;
constexpr std::int64_t kSetBackAfterReadings = 3;
constexpr std::size_t kMaxWithdrawals = 16;

bool IsFarBehind(WallTime reading, WallTime time) {
  return reading.value() < time.value() - kClockToleranceMs;
}

// Counts a reading that is far behind, and returns whether such readings now prevail.
bool CountBehind(StampClock& clock, WallTime reading) {
  if (clock.behind++ == 0) clock.first_behind = reading;
  if (clock.behind > clock.since_step && !IsFarBehind(reading, clock.before_step)) return true;
  return clock.behind >= kSetBackAfterReadings &&
         reading.value() - clock.first_behind.value() >= kSetBackAfterMs;
}

void AddWithdrawal(std::vector<StampClock::Withdrawal>& all, const StampClock::Withdrawal& added) {
  while (!all.empty() && all.back().time >= added.time) all.pop_back();
  all.push_back(added);
  if (all.size() <= kMaxWithdrawals) return;
  all[1].time = all[0].time;  // Covers both, and also the good times between them.
  all.erase(all.begin());
}

}  // namespace

WallTime StampClock::Advance(Revision revision, WallTime reading) {
  if (reading < kEarliestReading || reading > kMaxWallTime) return kUnknownTime;
  if (IsFarBehind(reading, latest)) {
    if (!CountBehind(*this, reading)) return kUnknownTime;
    latest = IsFarBehind(reading, before_step) ? reading : std::max(reading, before_step);
    before_step = latest;
    AddWithdrawal(withdrawals, {.revision = revision, .time = latest});
  } else if (IsFarBehind(latest, reading)) {
    before_step = latest;
    since_step = 0;
  }
  ++since_step;
  behind = 0;
  first_behind = kUnknownTime;
  latest = std::max(latest, reading);
  return latest;
}

bool StampClock::IsWithdrawn(const StampRun& run) const {
  return std::ranges::any_of(withdrawals, [&run](const Withdrawal& withdrawal) {
    return run.first < withdrawal.revision && run.stamp.time > withdrawal.time;
  });
}

}  // namespace cairn::kv
