#include "cmd/cairn-bench/compare/goals.h"

#include <algorithm>
#include <array>

namespace cairn::bench {
namespace {

using enum BenchTarget;
using enum ComparedLoad;

constexpr std::array kGoals = {
    Goal{.name = "puts, three nodes ÷ etcd",
         .ours = {kCairn, kPut},
         .theirs = {{kEtcd, kPut}},
         .threshold = 2.0,
         .aim = 2.7},
    Goal{.name = "puts, three nodes ÷ echo",
         .ours = {kCairn, kPut},
         .theirs = {{kEcho, kPut}},
         .threshold = 0.40,
         .aim = 0.52},
    Goal{.name = "puts, one node ÷ echo",
         .ours = {kCairnSingle, kPut},
         .theirs = {{kEcho, kPut}},
         .threshold = 0.55,
         .aim = 0.68},
    Goal{.name = "put p50, one client ÷ etcd",
         .metric = Metric::kP50,
         .ours = {kCairn, kPutOneClient},
         .theirs = {{kEtcd, kPutOneClient}},
         .threshold = 0.8,
         .aim = 0.5},
    Goal{.name = "put p99 at half of cairn’s rate, ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kPutPaced},
         .theirs = std::nullopt,
         .threshold = 10,
         .aim = 5},
    Goal{.name = "put p99 at that rate ÷ etcd",
         .metric = Metric::kP99,
         .ours = {kCairn, kPutPaced},
         .theirs = {{kEtcd, kPutPaced}},
         .threshold = 0.50,
         .aim = 0.33},
    Goal{.name = "linearizable gets ÷ etcd",
         .ours = {kCairn, kGet},
         .theirs = {{kEtcd, kGet}},
         .threshold = 2.5,
         .aim = 3.5},
    Goal{.name = "linearizable gets ÷ echo",
         .ours = {kCairn, kGet},
         .theirs = {{kEcho, kGet}},
         .threshold = 0.55,
         .aim = 0.68},
    Goal{.name = "serializable gets ÷ etcd",
         .ours = {kCairn, kGetSerializable},
         .theirs = {{kEtcd, kGetSerializable}},
         .threshold = 2.0,
         .aim = 2.5},
    Goal{.name = "serializable gets ÷ echo",
         .ours = {kCairn, kGetSerializable},
         .theirs = {{kEcho, kGet}},
         .threshold = 0.60,
         .aim = 0.70},
    Goal{.name = "one-put transactions ÷ etcd",
         .ours = {kCairn, kTxn},
         .theirs = {{kEtcd, kTxn}},
         .threshold = 3,
         .aim = 4},
    Goal{.name = "one-put transactions ÷ own puts",
         .ours = {kCairn, kTxn},
         .theirs = {{kCairn, kPutTxnBaseline}},
         .threshold = 0.85,
         .aim = 0.95},
    Goal{.name = "ranges of 1,000 keys ÷ etcd",
         .ours = {kCairn, kRange},
         .theirs = {{kEtcd, kRange}},
         .threshold = 1.5,
         .aim = 3},
    Goal{.name = "server CPU per put ÷ etcd",
         .metric = Metric::kServerCpu,
         .ours = {kCairn, kPut},
         .theirs = {{kEtcd, kPut}},
         .threshold = 0.50,
         .aim = 0.35},
    Goal{.name = "puts by pipelined sessions ÷ etcd’s",
         .ours = {kCairn, kPipeline},
         .theirs = {{kEtcd, kPut}},
         .threshold = 4,
         .aim = 8},
    Goal{.name = "puts by pipelined sessions, a second",
         .ours = {kCairn, kPipeline},
         .theirs = std::nullopt,
         .threshold = 50'000,
         .aim = 85'000},
    Goal{.name = "puts by pipelined sessions ÷ echo",
         .ours = {kCairn, kPipeline},
         .theirs = {{kEcho, kPut}},
         .threshold = 1.8,
         .aim = 3},
    Goal{.name = "Kubernetes mix, TLS ÷ etcd",
         .ours = {kCairn, kKubernetes},
         .theirs = {{kEtcd, kKubernetes}},
         .threshold = 2.1,
         .aim = 3},
    Goal{.name = "event p99, 10,000 watchers ÷ etcd",
         .metric = Metric::kP99,
         .ours = {kCairn, kWatchMany},
         .theirs = {{kEtcd, kWatchMany}},
         .threshold = 0.5,
         .aim = 0.3},
    Goal{.name = "event p99, 100 watchers ÷ etcd",
         .metric = Metric::kP99,
         .ours = {kCairn, kWatchOften},
         .theirs = {{kEtcd, kWatchOften}},
         .threshold = 0.5,
         .aim = 0.3},
    Goal{.name = "memory with many keys ÷ etcd",
         .metric = Metric::kMemory,
         .ours = {kCairnSingle, kFillMany},
         .theirs = {{kEtcdSingle, kFillMany}},
         .threshold = 0.50,
         .aim = 0.35},
    Goal{.name = "the same after a restart",
         .metric = Metric::kMemory,
         .ours = {kCairnSingle, kFirstRead},
         .theirs = {{kEtcdSingle, kFirstRead}},
         .threshold = 0.50,
         .aim = 0.35},
    Goal{.name = "restart with them to a read ÷ etcd",
         .metric = Metric::kP50,
         .ours = {kCairnSingle, kFirstRead},
         .theirs = {{kEtcdSingle, kFirstRead}},
         .threshold = 0.20,
         .aim = 0.08},
    Goal{.name = "puts, grown store ÷ small one",
         .ours = {kCairn, kPutGrown},
         .theirs = {{kCairn, kPutSmall}},
         .threshold = 0.6,
         .aim = 0.75},
    Goal{.name = "the same with popular keys",
         .ours = {kCairn, kPutGrownZipf},
         .theirs = {{kCairn, kPutSmallZipf}},
         .threshold = 0.8,
         .aim = 0.9},
    Goal{.name = "leader killed to a write, p50 ms",
         .metric = Metric::kP50,
         .ours = {kCairn, kLeaderKilled},
         .theirs = std::nullopt,
         .threshold = 250,
         .aim = 120},
    Goal{.name = "leader killed to a write, p99 ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kLeaderKilled},
         .theirs = std::nullopt,
         .threshold = 600,
         .aim = 300},
    Goal{.name = "leader frozen to a write, p99 ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kLeaderFrozen},
         .theirs = std::nullopt,
         .threshold = 1000,
         .aim = 700},
    Goal{.name = "put p99.9 in maintenance ÷ without",
         .metric = Metric::kP999,
         .ours = {kCairn, kPutDuringMaintenance},
         .theirs = {{kCairn, kPutWithoutMaintenance}},
         .threshold = 3,
         .aim = 1.5},
    Goal{.name = "Kubernetes mix, server CPU ÷ etcd",
         .metric = Metric::kServerCpu,
         .ours = {kCairn, kKubernetes},
         .theirs = {{kEtcd, kKubernetes}},
         .threshold = 0.42,
         .aim = 0.3},
    Goal{.name = "puts with TLS and auth ÷ plain",
         .ours = {kCairn, kPutSecure},
         .theirs = {{kCairn, kPutPlain}},
         .threshold = 0.75,
         .aim = 0.85},
    Goal{.name = "first page after a restart ÷ etcd",
         .metric = Metric::kP50,
         .ours = {kCairnSingle, kFirstPage},
         .theirs = {{kEtcdSingle, kFirstPage}},
         .threshold = 0.5,
         .aim = 0.05},
    Goal{.name = "expiry of many leases, ms",
         .metric = Metric::kP50,
         .ours = {kCairn, kLeasesExpired},
         .theirs = std::nullopt,
         .threshold = 3000,
         .aim = 1500},
    Goal{.name = "quiet put p99 beside large puts, ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kQuietBesideLargePuts},
         .theirs = std::nullopt,
         .threshold = 60,
         .aim = 30},
    Goal{.name = "quiet put p99 beside small puts, ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kQuietBesideSmallPuts},
         .theirs = std::nullopt,
         .threshold = 50,
         .aim = 15},
    Goal{.name = "quiet put p99 beside ranges, ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kQuietBesideRanges},
         .theirs = std::nullopt,
         .threshold = 40,
         .aim = 15},
    Goal{.name = "puts, 1,024 in flight ÷ etcd",
         .ours = {kCairn, kPutPeak},
         .theirs = {{kEtcd, kPutPeak}},
         .threshold = 2,
         .aim = 4},
    Goal{.name = "gets, 1,024 in flight ÷ etcd",
         .ours = {kCairn, kGetPeak},
         .theirs = {{kEtcd, kGetPeak}},
         .threshold = 2.5,
         .aim = 5},
    Goal{.name = "client CPU ÷ servers’, those puts",
         .metric = Metric::kClientShare,
         .ours = {kCairn, kPutPeak},
         .theirs = std::nullopt,
         .threshold = 0.1,
         .aim = 0.05},
    Goal{.name = "200 puts/s, TLS, server CPU ÷ etcd",
         .metric = Metric::kServerCpu,
         .ours = {kCairn, kPutLowRate},
         .theirs = {{kEtcd, kPutLowRate}},
         .threshold = 0.65,
         .aim = 0.4},
    Goal{.name = "puts by the Go client ÷ etcd",
         .ours = {kCairn, kGoClient},
         .theirs = {{kEtcd, kGoClient}},
         .threshold = 1,
         .aim = 2},
    Goal{.name = "sustained node Leases, p99 ms",
         .metric = Metric::kP99,
         .ours = {kCairn, kNodeLeasesSustained},
         .theirs = std::nullopt,
         .threshold = 150,
         .aim = 50},
    Goal{.name = "sustained puts, last tenth ÷ first",
         .ours = {kCairn, kPutLastPart},
         .theirs = {{kCairn, kPutFirstPart}},
         .threshold = 0.85,
         .aim = 0.95},
    Goal{.name = "large store, peak memory, MiB",
         .metric = Metric::kPeakMemory,
         .ours = {kCairnSingle, kPutLargeStore},
         .theirs = std::nullopt,
         .threshold = 512,
         .aim = 300},
    Goal{.name = "large store, disk ÷ live data",
         .metric = Metric::kDiskRatio,
         .ours = {kCairnSingle, kPutLargeStore},
         .theirs = std::nullopt,
         .threshold = 2,
         .aim = 1.5},
    Goal{.name = "sustained puts, last tenth ÷ etcd",
         .ours = {kCairn, kPutLastPart},
         .theirs = {{kEtcd, kPutLastPart}},
         .threshold = 2,
         .aim = 4},
};

std::vector<double> Values(const BenchComparison& comparison, const BenchComparison::Key& key,
                           Metric metric) {
  std::vector<double> values;
  const auto found = comparison.measurements.find(key);
  if (found == comparison.measurements.end()) return values;
  for (const Measurement& measurement : found->second) values.push_back(ValueOf(measurement, metric));
  return values;
}

// CPU usage is 0 for servers that this process may not inspect.
bool AllMeasured(const std::vector<double>& values) {
  return !values.empty() && std::ranges::all_of(values, [](double value) { return value > 0; });
}

}  // namespace

std::span<const Goal> Goals() { return kGoals; }

double ValueOf(const Measurement& measurement, Metric metric) {
  const auto millis = [&measurement](double quantile) {
    return static_cast<double>(measurement.total.latencies.Percentile(quantile)) / 1e6;
  };
  switch (metric) {
    case Metric::kRate:
      return measurement.PerSecond();
    case Metric::kP50:
      return millis(0.5);
    case Metric::kP99:
      return millis(0.99);
    case Metric::kP999:
      return millis(0.999);
    case Metric::kServerCpu:
      return measurement.CpuPerOperation(measurement.ServerCpuSeconds());
    case Metric::kPeakMemory:
      if (measurement.servers.empty()) return 0;
      return static_cast<double>(
                 std::ranges::max(measurement.servers, {}, &ServerUsage::peak_bytes).peak_bytes) /
             (1 << 20);
    case Metric::kDiskRatio:
      return measurement.disk_per_live_byte;
    case Metric::kClientShare:
      return measurement.ServerCpuSeconds() > 0 ? measurement.cpu_seconds / measurement.ServerCpuSeconds()
                                                : 0;
    case Metric::kMemory:
      break;
  }
  double megabytes = 0;
  for (const ServerUsage& server : measurement.servers)
    megabytes += static_cast<double>(server.anonymous_bytes) / 1e6;
  return megabytes;
}

bool ReachedRate(const std::vector<Measurement>& rounds) {
  return std::ranges::all_of(rounds, &Measurement::ReachedRate);
}

std::vector<GoalResult> EvaluateGoals(const BenchComparison& comparison) {
  std::vector<GoalResult> results;
  for (const Goal& goal : kGoals) {
    const std::vector<double> ours = Values(comparison, goal.ours, goal.metric);
    if (!AllMeasured(ours)) continue;
    GoalResult result{.goal = &goal, .ours = Summarize(ours).median, .ratio = Summarize(ours)};
    if (goal.theirs) {
      const std::vector<double> theirs = Values(comparison, *goal.theirs, goal.metric);
      if (!AllMeasured(theirs) || !ReachedRate(comparison.measurements.at(*goal.theirs))) continue;
      result.theirs = Summarize(theirs).median;
      result.ratio = Ratio(ours, theirs);
    }
    const double value = result.ratio.median;
    result.reached = goal.aim < goal.threshold ? value <= goal.threshold : value >= goal.threshold;
    results.push_back(result);
  }
  return results;
}

}  // namespace cairn::bench
