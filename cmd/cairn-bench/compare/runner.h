#pragma once

#include <absl/status/statusor.h>

#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// Measures each target once per round, then runs the trials. An error after the first round still returns the
// completed rounds. Stops all servers before it returns. Main thread only.
absl::StatusOr<BenchComparison> Compare(const CompareOptions& options);

}  // namespace cairn::bench
