#include "cmd/cairn-bench/compare/compare_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"
#include "cmd/cairn-bench/compare/goals.h"
#include "cmd/cairn-bench/report/html_report.h"
#include "cmd/cairn-bench/report/text_report.h"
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

namespace {

using Json = nlohmann::ordered_json;

constexpr std::array kLoads = {ComparedLoad::kPut,
                               ComparedLoad::kPutOneClient,
                               ComparedLoad::kPutPaced,
                               ComparedLoad::kPipeline,
                               ComparedLoad::kTxn,
                               ComparedLoad::kPutTxnBaseline,
                               ComparedLoad::kGet,
                               ComparedLoad::kGetSerializable,
                               ComparedLoad::kRange,
                               ComparedLoad::kWatchMany,
                               ComparedLoad::kWatchOften,
                               ComparedLoad::kFillMany,
                               ComparedLoad::kPutWithoutMaintenance,
                               ComparedLoad::kPutDuringMaintenance,
                               ComparedLoad::kPutSmall,
                               ComparedLoad::kPutGrown,
                               ComparedLoad::kKubernetes,
                               ComparedLoad::kNodeLeases,
                               ComparedLoad::kPutInSession,
                               ComparedLoad::kPutWithoutSession,
                               ComparedLoad::kPutSecure,
                               ComparedLoad::kPutPlain,
                               ComparedLoad::kQuietBesideLargePuts,
                               ComparedLoad::kQuietBesideSmallPuts,
                               ComparedLoad::kQuietBesideRanges,
                               ComparedLoad::kPutPeak,
                               ComparedLoad::kGetPeak,
                               ComparedLoad::kPutLowRate,
                               ComparedLoad::kNodeLeasesSustained,
                               ComparedLoad::kPutFirstPart,
                               ComparedLoad::kPutLastPart,
                               ComparedLoad::kPutLargeStore};

std::string FormatMetric(double value, Metric metric) {
  switch (metric) {
    case Metric::kRate:
      return fmt::format("{:.0f}/s", value);
    case Metric::kP50:
    case Metric::kP99:
    case Metric::kP999:
      return fmt::format("{:.2f} ms", value);
    case Metric::kServerCpu:
      return fmt::format("{:.1f} µs", value);
    case Metric::kPeakMemory:
      return fmt::format("{:.0f} MiB", value);
    case Metric::kDiskRatio:
    case Metric::kClientShare:
      return fmt::format("{:.2f}", value);
    case Metric::kMemory:
      break;
  }
  return fmt::format("{:.0f} MB", value);
}

std::string FormatRatio(double value) { return fmt::format("{:.{}f}", value, value < 100 ? 2 : 0); }

// Returns the round with the median rate. Per-metric medians would mix values of different rounds.
const Measurement& MedianRound(const std::vector<Measurement>& measurements) {
  std::vector<const Measurement*> sorted;
  for (const Measurement& measurement : measurements) sorted.push_back(&measurement);
  std::ranges::sort(sorted, {}, &Measurement::PerSecond);
  return *sorted[sorted.size() / 2];
}

std::vector<NamedRun> RunsOf(const BenchComparison& comparison, ComparedLoad load) {
  std::vector<NamedRun> runs;
  for (const BenchTarget target : {BenchTarget::kCairn, BenchTarget::kEtcd, BenchTarget::kEcho,
                                   BenchTarget::kCairnSingle, BenchTarget::kEtcdSingle}) {
    const auto found = comparison.measurements.find({target, load});
    if (found == comparison.measurements.end()) continue;
    runs.push_back({.name = std::string(NameOf(target)), .measurement = &MedianRound(found->second)});
  }
  return runs;
}

std::string LoadText(const BenchComparison& comparison, ComparedLoad load) {
  const std::vector<NamedRun> runs = RunsOf(comparison, load);
  if (runs.empty()) return {};
  std::string text = fmt::format("{}\n", NameOf(load));
  for (const NamedRun& run : runs) {
    const auto value = [&run](Metric metric) {
      return FormatMetric(ValueOf(*run.measurement, metric), metric);
    };
    text += fmt::format("  {:<20} {:>10}   p50 {:>10}   p99 {:>10}   server CPU {:>9}\n", run.name,
                        value(Metric::kRate), value(Metric::kP50), value(Metric::kP99),
                        value(Metric::kServerCpu));
  }
  return text + "\n";
}

std::string Headline(const std::vector<GoalResult>& results) {
  if (results.empty()) return "Nothing could be compared";
  const auto reached = std::ranges::count(results, true, &GoalResult::reached);
  std::string goals = fmt::format("{} of {} goals are reached", reached, results.size());
  const GoalResult& puts = results.front();
  if (puts.goal != &Goals().front()) return goals;
  return fmt::format("cairn writes {:.2f} times as much as etcd; {}", puts.ratio.median, goals);
}

Json GoalResultData(const GoalResult& result) {
  const Goal& goal = *result.goal;
  const RoundStats& ratio = result.ratio;
  const char* const sign = goal.aim < goal.threshold ? "≤" : "≥";
  return {{"name", goal.name},
          {"label", goal.name},
          {"ours", FormatMetric(result.ours, goal.metric)},
          {"theirs", goal.theirs ? FormatMetric(result.theirs, goal.metric) : "–"},
          {"ratio", ratio.median},
          {"ratio_text", FormatRatio(ratio.median)},
          {"range", fmt::format("{} – {}", FormatRatio(ratio.lowest), FormatRatio(ratio.highest))},
          {"least", goal.threshold},
          {"least_text", fmt::format("{} {}", sign, goal.threshold)},
          {"aim", goal.aim},
          {"aim_text", fmt::format("{} {}", sign, goal.aim)},
          {"reached", result.reached}};
}

// Every measurement as numbers, by load and target, for scripts that compute their own statistics.
Json RoundsData(const BenchComparison& comparison) {
  Json data = Json::object();
  for (const auto& [key, measurements] : comparison.measurements) {
    Json& rounds = data[std::string(NameOf(key.second))][std::string(NameOf(key.first))];
    for (const Measurement& round : measurements) {
      rounds.push_back({{"per_second", round.PerSecond()},
                        {"reached_rate", round.ReachedRate()},
                        {"errors", round.total.errors},
                        {"p50_ms", ValueOf(round, Metric::kP50)},
                        {"p99_ms", ValueOf(round, Metric::kP99)},
                        {"max_ms", static_cast<double>(round.total.latencies.max()) / 1e6},
                        {"server_cpu_us", ValueOf(round, Metric::kServerCpu)},
                        {"client_cpu_share", ValueOf(round, Metric::kClientShare)},
                        {"memory_mb", ValueOf(round, Metric::kMemory)},
                        {"peak_memory_mib", ValueOf(round, Metric::kPeakMemory)},
                        {"disk_per_live_byte", round.disk_per_live_byte}});
    }
  }
  return data;
}

}  // namespace

std::string CompareText(const BenchComparison& comparison) {
  std::string text;
  for (const ComparedLoad load : kLoads) text += LoadText(comparison, load);
  text += fmt::format("etcd version: {}\n\n", comparison.etcd_version);
  text += fmt::format("{:<38} {:>10} {:>10} {:>7}  {:<16} {:>8} {:>6}\n", "", "cairn", "baseline", "ratio",
                      "rounds", "at least", "aim");
  for (const GoalResult& result : EvaluateGoals(comparison)) {
    const Goal& goal = *result.goal;
    text += fmt::format(
        "{:<38} {:>10} {:>10} {:>7}  {:<16} {:>8} {:>6}  {}\n", goal.name,
        FormatMetric(result.ours, goal.metric), goal.theirs ? FormatMetric(result.theirs, goal.metric) : "",
        FormatRatio(result.ratio.median),
        fmt::format("{} to {}", FormatRatio(result.ratio.lowest), FormatRatio(result.ratio.highest)),
        goal.threshold, goal.aim, result.reached ? "reached" : "missed");
  }
  for (const std::string& warning : ComparisonWarnings(comparison))
    text += fmt::format("\nWarning: {}.\n", warning);
  return text;
}

Json CompareData(const BenchComparison& comparison) {
  const std::vector<GoalResult> results = EvaluateGoals(comparison);
  Json goals = Json::array();
  for (const GoalResult& result : results) goals.push_back(GoalResultData(result));
  Json loads = Json::array();
  for (const ComparedLoad load : kLoads) {
    const std::vector<NamedRun> runs = RunsOf(comparison, load);
    if (!runs.empty()) loads.push_back(LoadData(std::string(NameOf(load)), runs));
  }
  std::vector<std::string> failures;
  for (const absl::Status& status : comparison.failed_trials) failures.emplace_back(MessageOf(status));
  return {{"headline", Headline(results)},
          {"ran",
           "The same client, machine and disk for all, one after the other in several rounds; every write is "
           "durable before it is acknowledged. “echo” responds at once and stores nothing: the cost of a "
           "call to a server of the gRPC library. etcd version: " +
               comparison.etcd_version + "."},
          {"etcd_version", comparison.etcd_version},
          {"secure", comparison.secure},
          {"warnings", ComparisonWarnings(comparison)},
          {"goals", goals},
          {"loads", loads},
          {"rounds", RoundsData(comparison)},
          {"failed_trials", failures}};
}

}  // namespace cairn::bench
