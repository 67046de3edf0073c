#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// Runs loads against one target and records the results in a Comparison. Not thread-safe.
class Meter {
 public:
  // `stage` labels the progress line: "round 1 of 3". `comparison` outlives this.
  Meter(std::string stage, Contender contender, std::vector<kv::client::Endpoint> endpoints,
        Comparison& comparison);

  // Runs a load without recording it. Fails if no request succeeds.
  absl::StatusOr<Measurement> Try(std::string_view what, LoadOptions options);
  absl::Status Measure(Load load, LoadOptions options);
  // Writes each key of options.key_space once, or fails.
  absl::StatusOr<Measurement> Fill(LoadOptions options);

  void Keep(Load load, Measurement measurement);

 private:
  const std::string stage_;
  const Contender contender_;
  const std::vector<kv::client::Endpoint> endpoints_;
  Comparison& comparison_;
};

// A rate for a paced load; never 0.
double ShareOfRate(const Measurement& measurement, double share);

// Builds a Measurement from durations that were timed sequentially, without a load.
Measurement MeasurementOf(std::span<const Clock::duration> times);

}  // namespace cairn::bench
