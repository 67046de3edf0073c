#pragma once

#include <absl/status/status.h>

#include <map>
#include <utility>
#include <vector>

#include "cmd/cairn-bench/compare/contenders.h"
#include "cmd/cairn-bench/compare/loads.h"
#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// All that was measured.
struct Comparison {
  using Key = std::pair<Contender, Load>;

  std::map<Key, std::vector<Measurement>> measurements;  // One for each round, or turn.
  bool in_memory = false;                                // The data were on no disk.
  bool secure = false;                                   // cairn and etcd used mutual TLS.
  double others_cpu = 0;  // The highest share of the machine that others had during a measurement.
  absl::Status end;       // Why there are fewer rounds than wanted; OK: there are not.
  std::vector<absl::Status> failed_trials;  // What was not measured, and why.
  std::string etcd_version;
};

}  // namespace cairn::bench
