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

}  // namespace cairn::bench
