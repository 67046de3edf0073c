#pragma once

#include <array>
#include <string>
#include <vector>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// Describes a load in one line.
std::string Describe(const LoadOptions& options);

// Formats a measurement for a terminal.
std::string TextReport(const Measurement& measurement);

struct Percentile {
  const char* name;
  double quantile;
};

// The percentiles in the text and JSON reports.
inline constexpr std::array kPercentiles = {
    Percentile{"p50", 0.5},  Percentile{"p90", 0.9},     Percentile{"p95", 0.95},
    Percentile{"p99", 0.99}, Percentile{"p99.9", 0.999}, Percentile{"p99.99", 0.9999},
};

inline double Micros(double nanoseconds) { return nanoseconds / 1000; }
inline double MicrosAt(const Histogram& latencies, double quantile) {
  return Micros(static_cast<double>(latencies.Percentile(quantile)));
}

// Returns one warning, with a remedy, for each condition that makes the results misleading.
std::vector<std::string> WarningsOf(const Measurement& measurement);

}  // namespace cairn::bench
