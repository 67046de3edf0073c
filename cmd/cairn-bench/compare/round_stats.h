#pragma once

#include <vector>

namespace cairn::bench {

// Statistics of one metric across rounds.
struct RoundStats {
  double median = 0;
  double lowest = 0;
  double highest = 0;

  // The range as a fraction of the median.
  double Spread() const { return median > 0 ? (highest - lowest) / median : 0; }
};

// REQUIRES: `values` is not empty.
RoundStats Summarize(std::vector<double> values);

// Summarizes per-round ratios. Unlike a ratio of medians, this cancels a temporary slowdown of the machine.
// REQUIRES: equal, nonzero sizes; no 0 in `theirs`.
RoundStats Ratio(const std::vector<double>& ours, const std::vector<double>& theirs);

}  // namespace cairn::bench
