#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// Runs loads against one target and records the results in a BenchComparison. Not thread-safe.
class LoadDriver {
 public:
  // `stage` labels the progress line: "round 1 of 3". `comparison` outlives this.
  LoadDriver(std::string stage, BenchTarget target, std::vector<kv::client::Endpoint> endpoints,
             BenchComparison& comparison);

  // Runs a load without recording it. Fails if no request succeeds.
  absl::StatusOr<Measurement> Run(std::string_view what, LoadOptions options);
  absl::Status Measure(ComparedLoad load, LoadOptions options);
  // Writes each key of options.key_space once, or fails.
  absl::StatusOr<Measurement> Fill(LoadOptions options);

  void Record(ComparedLoad load, Measurement measurement);

 private:
  const std::string stage_;
  const BenchTarget target_;
  const std::vector<kv::client::Endpoint> endpoints_;
  BenchComparison& comparison_;
};

// Builds a Measurement from durations that were timed sequentially, without a load. Its operation is empty.
Measurement MeasurementOf(std::span<const Clock::duration> times);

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
