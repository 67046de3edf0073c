#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

enum class Metric { kRate, kP50, kP99, kP999, kServerCpu, kMemory, kPeakMemory, kDiskRatio, kClientShare };

// A performance goal for cairn, usually relative to a baseline.
struct Goal {
  std::string_view name;
  Metric metric = Metric::kRate;
  BenchComparison::Key ours;
  std::optional<BenchComparison::Key> theirs;  // Unset: the goal is absolute.
  double threshold = 0;
  double aim = 0;  // If below `threshold`, lower values are better.
};

std::span<const Goal> Goals();

// The measured result for a goal.
struct GoalResult {
  const Goal* goal = nullptr;  // Not null; static storage.
  double ours = 0;             // Median of the rounds, in requests/s, ms, CPU µs per request or MB.
  double theirs = 0;           // The same for the baseline; 0 without one.
  RoundStats ratio;
  bool reached = false;
};

// False if the target fell behind the request rate in any round. Its latency then reflects the queue length
// and is not comparable.
bool ReachedRate(const std::vector<Measurement>& rounds);

// Evaluates every goal whose two sides were measured and are comparable.
std::vector<GoalResult> EvaluateGoals(const BenchComparison& comparison);

double ValueOf(const Measurement& measurement, Metric metric);

}  // namespace cairn::bench
