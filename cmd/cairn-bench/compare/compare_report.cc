#include "cmd/cairn-bench/compare/compare_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"
#include "cmd/cairn-bench/report/html_report.h"
#include "cmd/cairn-bench/report/text_report.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr double kMaxExternalCpu = 0.1;
constexpr double kMaxSpread = 0.2;

// False if the target fell behind the request rate in any round. Its latency then reflects the queue length
// and is not comparable.
bool ReachedRate(const std::vector<Measurement>& rounds) {
  return std::ranges::all_of(rounds, &Measurement::ReachedRate);
}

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

double MillisAt(const Measurement& round, double quantile) {
  return MicrosAt(round.total.latencies, quantile) / 1000;
}

double MemoryMegabytes(const Measurement& round) {
  double megabytes = 0;
  for (const ServerUsage& server : round.servers)
    megabytes += static_cast<double>(server.anonymous_bytes) / 1e6;
  return megabytes;
}

double PeakMebibytes(const Measurement& round) {
  std::int64_t bytes = 0;
  for (const ServerUsage& server : round.servers) bytes = std::max(bytes, server.peak_bytes);
  return static_cast<double>(bytes) / (1 << 20);
}

struct Metric {
  std::string_view name;
  std::string_view format;
  double (*of)(const Measurement& round);  // Returns 0 if unknown, as for a process that cannot be inspected.
};

constexpr Metric kRateMetric{"throughput", "{:.0f}/s",
                             [](const Measurement& round) { return round.PerSecond(); }};
constexpr Metric kP50Metric{"p50", "{:.2f} ms",
                            [](const Measurement& round) { return MillisAt(round, 0.5); }};
constexpr Metric kP99Metric{"p99", "{:.2f} ms",
                            [](const Measurement& round) { return MillisAt(round, 0.99); }};
constexpr Metric kCpuMetric{"server CPU", "{:.1f} µs", [](const Measurement& round) {
                              return round.CpuPerOperation(round.ServerCpuSeconds());
                            }};
constexpr Metric kMemoryMetric{"memory", "{:.0f} MB", MemoryMegabytes};
constexpr Metric kPeakMetric{"peak memory", "{:.0f} MiB", PeakMebibytes};
constexpr Metric kDiskMetric{"disk ÷ live data", "{:.2f}",
                             [](const Measurement& round) { return round.disk_per_live_byte; }};

std::vector<Metric> MetricsOf(ComparedLoad load) {
  switch (load) {
    case ComparedLoad::kFillMany:
      return {kRateMetric, kP50Metric, kP99Metric, kCpuMetric, kMemoryMetric};
    case ComparedLoad::kPutLargeStore:
      return {kRateMetric, kP50Metric, kP99Metric, kCpuMetric, kPeakMetric, kDiskMetric};
    case ComparedLoad::kFirstRead:
      return {kP50Metric, kMemoryMetric};
    case ComparedLoad::kFirstPage:
    case ComparedLoad::kLeasesExpired:
      return {kP50Metric};
    case ComparedLoad::kLeaderKilled:
    case ComparedLoad::kLeaderFrozen:
      return {kP50Metric, kP99Metric};
    case ComparedLoad::kGoClient:  // etcdctl reports only its rate.
      return {kRateMetric};
    default:
      return {kRateMetric, kP50Metric, kP99Metric, kCpuMetric};
  }
}

// One value for each round; empty unless every round has one.
std::vector<double> RoundValues(const BenchComparison& comparison, const BenchComparison::Key& key,
                                const Metric& metric) {
  const auto found = comparison.measurements.find(key);
  if (found == comparison.measurements.end()) return {};
  std::vector<double> values;
  for (const Measurement& round : found->second) {
    if (values.emplace_back(metric.of(round)) <= 0) return {};
  }
  return values;
}

std::string MedianText(const std::vector<double>& values, const Metric& metric) {
  if (values.empty()) return "–";
  return fmt::format(fmt::runtime(metric.format), Summarize(values).median);
}

// Appends a row for each metric that either server has. `setup` completes the row's label.
void AddFigures(const BenchComparison& comparison, const BenchComparison::Key& of_cairn,
                const BenchComparison::Key& of_etcd, std::string_view setup, Json& figures) {
  for (const Metric& metric : MetricsOf(of_cairn.second)) {
    const std::vector<double> ours = RoundValues(comparison, of_cairn, metric);
    const std::vector<double> theirs = RoundValues(comparison, of_etcd, metric);
    if (ours.empty() && theirs.empty()) continue;
    std::string ratio = "–";
    // A failed trial can leave one server with fewer rounds.
    if (ours.size() == theirs.size() && ReachedRate(comparison.measurements.at(of_etcd))) {
      const RoundStats rounds = Ratio(ours, theirs);
      ratio = fmt::format("{:.2f} ({:.2f} to {:.2f})", rounds.median, rounds.lowest, rounds.highest);
    }
    figures.push_back({{"label", fmt::format("{}, {}", metric.name, setup)},
                       {"cairn", MedianText(ours, metric)},
                       {"etcd", MedianText(theirs, metric)},
                       {"ratio", ratio}});
  }
}

Json FiguresOf(const BenchComparison& comparison, ComparedLoad load) {
  Json figures = Json::array();
  if (load == ComparedLoad::kPipeline) {  // etcd has no pipelining.
    AddFigures(comparison, {BenchTarget::kCairn, load}, {BenchTarget::kEtcd, ComparedLoad::kPut},
               "etcd’s are unary", figures);
    return figures;
  }
  AddFigures(comparison, {BenchTarget::kCairn, load}, {BenchTarget::kEtcd, load}, "three nodes", figures);
  AddFigures(comparison, {BenchTarget::kCairnSingle, load}, {BenchTarget::kEtcdSingle, load}, "one node",
             figures);
  return figures;
}

// Returns the round with the median rate. Per-metric medians would mix values of different rounds.
const Measurement& MedianRound(const std::vector<Measurement>& measurements) {
  std::vector<const Measurement*> sorted;
  for (const Measurement& measurement : measurements) sorted.push_back(&measurement);
  std::ranges::sort(sorted, {}, &Measurement::PerSecond);
  return *sorted[sorted.size() / 2];
}

std::vector<NamedRun> RunsOf(const BenchComparison& comparison, ComparedLoad load) {
  std::vector<NamedRun> runs;
  for (const BenchTarget target :
       {BenchTarget::kCairn, BenchTarget::kEtcd, BenchTarget::kCairnSingle, BenchTarget::kEtcdSingle}) {
    const auto found = comparison.measurements.find({target, load});
    if (found == comparison.measurements.end()) continue;
    if (found->second.front().options.operation.empty()) continue;  // Only a load has curves.
    runs.push_back({.name = std::string(NameOf(target)), .measurement = &MedianRound(found->second)});
  }
  return runs;
}

// Every measurement as numbers, by load and target, for scripts that compute their own statistics.
Json RoundsData(const BenchComparison& comparison) {
  Json data = Json::object();
  for (const auto& [key, measurements] : comparison.measurements) {
    Json& rounds = data[std::string(NameOf(key.second))][std::string(NameOf(key.first))];
    for (const Measurement& round : measurements) {
      const double server_cpu = round.ServerCpuSeconds();
      rounds.push_back({{"per_second", round.PerSecond()},
                        {"reached_rate", round.ReachedRate()},
                        {"errors", round.total.errors},
                        {"p50_ms", kP50Metric.of(round)},
                        {"p99_ms", kP99Metric.of(round)},
                        {"max_ms", static_cast<double>(round.total.latencies.max()) / 1e6},
                        {"server_cpu_us", kCpuMetric.of(round)},
                        {"client_cpu_share", server_cpu > 0 ? round.cpu_seconds / server_cpu : 0.0},
                        {"memory_mb", MemoryMegabytes(round)},
                        {"peak_memory_mib", PeakMebibytes(round)},
                        {"disk_per_live_byte", round.disk_per_live_byte}});
    }
  }
  return data;
}

}  // namespace

std::string CompareText(const Json& data) {
  const auto field = [](const Json& object, const char* key) { return object.at(key).get<std::string>(); };
  std::string text = fmt::format("{}\n\n{:<32} {:>12} {:>12}   cairn ÷ etcd (range of rounds)\n",
                                 field(data, "headline"), "", "cairn", "etcd");
  for (const Json& load : data.at("loads")) {
    text += fmt::format("{}\n", field(load, "name"));
    for (const Json& row : load.at("figures")) {
      text += fmt::format("  {:<30} {:>12} {:>12}   {}\n", field(row, "label"), field(row, "cairn"),
                          field(row, "etcd"), field(row, "ratio"));
    }
    text += '\n';
  }
  text += fmt::format("etcd version: {}\n", field(data, "etcd_version"));
  for (const Json& warning : data.at("warnings"))
    text += fmt::format("\nWarning: {}.\n", warning.get<std::string>());
  return text;
}

Json CompareData(const BenchComparison& comparison) {
  std::set<ComparedLoad> measured;
  for (const auto& [key, measurements] : comparison.measurements) measured.insert(key.second);
  Json loads = Json::array();
  for (const ComparedLoad load : measured) {
    loads.push_back(LoadData(std::string(NameOf(load)), RunsOf(comparison, load)));
    loads.back()["figures"] = FiguresOf(comparison, load);
  }
  std::vector<std::string> failures;
  for (const absl::Status& status : comparison.failed_trials) failures.emplace_back(MessageOf(status));
  return {
      {"headline",
       comparison.secure ? "cairn beside etcd, with mutual TLS and authentication" : "cairn beside etcd"},
      {"ran",
       "The same client, machine and disk for all, one after the other in several rounds; every write is "
       "durable before it is acknowledged. A figure is the median of the rounds, and a ratio is taken within "
       "each round. A curve shows the round with the median throughput. etcd version: " +
           comparison.etcd_version + "."},
      {"etcd_version", comparison.etcd_version},
      {"secure", comparison.secure},
      {"warnings", ComparisonWarnings(comparison)},
      {"loads", loads},
      {"rounds", RoundsData(comparison)},
      {"failed_trials", failures}};
}

}  // namespace cairn::bench
