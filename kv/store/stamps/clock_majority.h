#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace cairn::kv {

// Clocks that may be this close count as equal. Ordinary NTP offsets are far smaller.
inline constexpr std::int64_t kClockAgreementMs = 1000;

// How far another clock is ahead of the local one. It was read at an unknown moment of a call, so a slow link
// or a pause widens the bounds, and never makes equal clocks differ.
struct ClockLead {
  std::int64_t min_ms = 0;
  std::int64_t max_ms = 0;

  [[nodiscard]] bool Agrees(const ClockLead& other) const {
    return min_ms - other.max_ms <= kClockAgreementMs && other.min_ms - max_ms <= kClockAgreementMs;
  }
};

// Returns what to add to the local clock so that it agrees with most clocks, itself included: 0 if it does
// already, and nothing if there is no such majority.
inline std::optional<std::int64_t> CorrectionToMajority(std::vector<ClockLead> clocks) {
  std::ranges::sort(clocks, {}, [](const ClockLead& each) { return each.max_ms - each.min_ms; });
  clocks.insert(clocks.begin(), ClockLead());
  for (const ClockLead& clock : clocks) {
    const auto agrees = [&clock](const ClockLead& other) { return clock.Agrees(other); };
    if (2 * std::ranges::count_if(clocks, agrees) > std::ssize(clocks))
      return (clock.min_ms + clock.max_ms) / 2;
  }
  return std::nullopt;
}

}  // namespace cairn::kv
