#include "cmd/cairn-bench/compare/comparison_warnings.h"

#include <fmt/format.h>

#include <map>

#include "cmd/cairn-bench/compare/goals.h"
#include "cmd/cairn-bench/compare/round_stats.h"
#include "cmd/cairn-bench/report/warnings.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr double kMaxExternalCpu = 0.1;
constexpr double kMaxSpread = 0.2;

// Describes the load whose rate varies most between rounds; empty if within the limit.
std::string VarianceWarning(const BenchComparison& comparison) {
  double worst = kMaxSpread;
  std::string text;
  for (const auto& [key, measurements] : comparison.measurements) {
    // These turns are so short that background maintenance alone makes them vary.
    if (key.second == ComparedLoad::kPutInSession || key.second == ComparedLoad::kPutWithoutSession) continue;
    if (key.second == ComparedLoad::kPutEachPart) continue;  // A slowdown is that trial's result.
    std::vector<double> rates;
    for (const Measurement& measurement : measurements) rates.push_back(measurement.PerSecond());
    const RoundStats rounds = Summarize(rates);
    if (rounds.Spread() <= worst) continue;
    worst = rounds.Spread();
    text = fmt::format(
        "the machine was too noisy: rounds differ by up to {:.0f} % ({}, {}: {:.0f} to {:.0f} a second)",
        worst * 100, NameOf(key.first), NameOf(key.second), rounds.lowest, rounds.highest);
  }
  return text;
}

// Uses only the round with the most warnings; the others repeat them with different numbers.
std::vector<std::string> MostWarnings(const std::vector<Measurement>& rounds) {
  std::vector<std::string> most;
  for (const Measurement& measurement : rounds) {
    std::vector<std::string> warnings = WarningsOf(measurement);
    if (warnings.size() > most.size()) most = std::move(warnings);
  }
  return most;
}

}  // namespace

std::vector<std::string> ComparisonWarnings(const BenchComparison& comparison) {
  std::vector<std::string> warnings;
  if (!comparison.rounds_status.ok()) {
    warnings.push_back(
        fmt::format("there are fewer rounds than wanted: {}", MessageOf(comparison.rounds_status)));
  }
  for (const absl::Status& status : comparison.failed_trials) warnings.emplace_back(MessageOf(status));
  if (comparison.secure) {
    warnings.emplace_back(
        "cairn and etcd used mutual TLS and authentication, but the echo baseline and the goals are those "
        "for plaintext");
  }
  if (comparison.in_memory) {
    warnings.push_back(
        "the data were in memory, where a write is durable at once: name a folder on a disk with --data");
  }
  if (comparison.external_cpu > kMaxExternalCpu) {
    warnings.push_back(fmt::format(
        "the machine was too noisy: other processes had up to {:.0f} % of its CPU. Ratios suffer less than "
        "rates; stop the others and try again",
        comparison.external_cpu * 100));
  }
  if (std::string text = VarianceWarning(comparison); !text.empty()) warnings.push_back(std::move(text));
  std::map<std::string, std::vector<std::string>> warned;  // Affected loads, by warning.
  for (const auto& [key, measurements] : comparison.measurements) {
    std::int64_t errors = 0;
    for (const Measurement& measurement : measurements) errors += measurement.total.errors;
    if (errors > 0) {
      warnings.push_back(
          fmt::format("{}, {}: {} requests failed", NameOf(key.second), NameOf(key.first), errors));
    }
    for (const std::string& warning : MostWarnings(measurements)) {
      warned[warning].push_back(fmt::format("{}, {}", NameOf(key.second), NameOf(key.first)));
    }
    if (!ReachedRate(measurements)) {
      warnings.push_back(
          fmt::format("{}, {}: its latency is not compared, since it did not reach the request rate",
                      NameOf(key.second), NameOf(key.first)));
    }
  }
  for (const auto& [warning, loads] : warned) {
    const std::string others = loads.size() > 1 ? fmt::format(", and {} more", loads.size() - 1) : "";
    warnings.push_back(fmt::format("{}{}: {}", loads.front(), others, warning));
  }
  return warnings;
}

}  // namespace cairn::bench
