#pragma once

#include <array>

namespace cairn::bench {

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

}  // namespace cairn::bench
