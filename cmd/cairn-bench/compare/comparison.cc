#include "cmd/cairn-bench/compare/comparison.h"

#include <algorithm>
#include <cstddef>

#include "raft/base/assert.h"

namespace cairn::bench {

RoundStats Summarize(std::vector<double> values) {
  CAIRN_ASSERT(!values.empty(), "no rounds");
  std::ranges::sort(values);
  const std::size_t middle = values.size() / 2;
  const double median = values.size() % 2 == 1 ? values[middle] : (values[middle - 1] + values[middle]) / 2;
  return {.median = median, .lowest = values.front(), .highest = values.back()};
}

RoundStats Ratio(const std::vector<double>& ours, const std::vector<double>& theirs) {
  CAIRN_ASSERT(ours.size() == theirs.size(), "ours={} theirs={}", ours.size(), theirs.size());
  std::vector<double> ratios;
  for (std::size_t i = 0; i < ours.size(); ++i) ratios.push_back(ours[i] / theirs[i]);
  return Summarize(std::move(ratios));
}

}  // namespace cairn::bench
