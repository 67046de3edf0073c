#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <string>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// Whether an open-loop run reached its rate without errors, with a p99 below `max_p99`, and with watches
// at most ten times that behind at its end.
bool HoldsRate(const Measurement& run, std::chrono::milliseconds max_p99);

// The figures that HoldsRate() judges, and its result, in one line.
std::string RateSummary(const Measurement& run, std::chrono::milliseconds max_p99);

// Tries `ceiling`, then bisects to within a tenth, in at most eight runs. Returns the fastest run that held
// its rate. Fails if none did, or if `measure` fails.
absl::StatusOr<Measurement> FindHighestRate(
    double ceiling, std::chrono::milliseconds max_p99,
    absl::FunctionRef<absl::StatusOr<Measurement>(double rate)> measure);

}  // namespace cairn::bench
