#pragma once

#include <absl/status/status.h>

#include <map>
#include <utility>
#include <vector>

#include "cmd/cairn-bench/compare/bench_target.h"
#include "cmd/cairn-bench/compare/loads.h"
#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// The results of `cairn-bench compare`.
struct BenchComparison {
  using Key = std::pair<BenchTarget, ComparedLoad>;

  std::map<Key, std::vector<Measurement>> measurements;  // One for each round, or turn.
  bool in_memory = false;                                // The data directory was on tmpfs.
  bool secure = false;                                   // cairn and etcd used mutual TLS.
  double external_cpu = 0;     // Peak CPU share of unrelated processes during a measurement.
  absl::Status rounds_status;  // The error that ended the rounds early, or OK.
  std::vector<absl::Status> failed_trials;
  std::string etcd_version;
};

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
