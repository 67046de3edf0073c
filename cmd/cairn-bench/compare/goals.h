#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"
#include "cmd/cairn-bench/compare/rounds.h"

namespace cairn::bench {

enum class Figure { kRate, kP50, kP99, kP999, kServerCpu, kMemory };

// What cairn wants to reach beside another.
struct Goal {
  std::string_view name;
  std::string_view json_name = {};  // Where scripts know it by another name.
  Figure figure = Figure::kRate;
  Comparison::Key ours;
  std::optional<Comparison::Key> theirs;  // None: the figure itself is judged.
  double least = 0;
  double aim = 0;  // Below `least`: less is better.
};

std::span<const Goal> Goals();

// What became of a goal.
struct Standing {
  const Goal* goal = nullptr;  // Not null; lives for ever.
  double ours = 0;             // Medians of the rounds: requests a second, milliseconds, microseconds of
  double theirs = 0;           // CPU per request, or megabytes. 0: there is no other.
  Rounds ratio;
  bool reached = false;
};

// False: in some round the contender could not do as many requests as the load wanted. Then its latency says
// how long the queue was, and means nothing beside that of another.
bool ReachedRate(const std::vector<Measurement>& rounds);

// Of each goal both sides of which were measured, and can be compared.
std::vector<Standing> Judge(const Comparison& comparison);

double ValueOf(const Measurement& measurement, Figure figure);

}  // namespace cairn::bench
