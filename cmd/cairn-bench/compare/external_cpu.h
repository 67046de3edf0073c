#pragma once

#include <sys/types.h>

#include <vector>

#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// Measures the CPU used since construction by processes unrelated to the benchmark.
class ExternalCpu {
 public:
  // `excluded` lists the benchmark's processes, including this one.
  explicit ExternalCpu(std::vector<pid_t> excluded);

  // The fraction of all cores, from 0 to 1.
  double Share() const;

 private:
  double Seconds() const;

  const std::vector<pid_t> excluded_;
  const Clock::time_point began_;
  const double before_;
};

}  // namespace cairn::bench
