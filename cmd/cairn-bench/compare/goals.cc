#include "cmd/cairn-bench/compare/goals.h"

#include <algorithm>
#include <array>

namespace cairn::bench {
namespace {

using enum Contender;
using enum Load;

constexpr std::array kGoals = {
    Goal{.name = "puts, three nodes ÷ etcd",
         .ours = {kCairn, kPut},
         .theirs = {{kEtcd, kPut}},
         .least = 2.0,
         .aim = 2.7},
    Goal{.name = "puts, three nodes ÷ echo",
         .ours = {kCairn, kPut},
         .theirs = {{kEcho, kPut}},
         .least = 0.40,
         .aim = 0.52},
    Goal{.name = "puts, one node ÷ echo",
         .ours = {kCairnAlone, kPut},
         .theirs = {{kEcho, kPut}},
         .least = 0.55,
         .aim = 0.68},
    Goal{.name = "put p50, one client ÷ etcd",
         .figure = Figure::kP50,
         .ours = {kCairn, kPutAlone},
         .theirs = {{kEtcd, kPutAlone}},
         .least = 0.8,
         .aim = 0.5},
    Goal{.name = "put p99 at half of cairn’s rate, ms",
         .figure = Figure::kP99,
         .ours = {kCairn, kPutPaced},
         .theirs = std::nullopt,
         .least = 10,
         .aim = 5},
    Goal{.name = "put p99 at that rate ÷ etcd",
         .figure = Figure::kP99,
         .ours = {kCairn, kPutPaced},
         .theirs = {{kEtcd, kPutPaced}},
         .least = 0.50,
         .aim = 0.33},
    Goal{.name = "linearizable gets ÷ etcd",
         .ours = {kCairn, kGet},
         .theirs = {{kEtcd, kGet}},
         .least = 2.5,
         .aim = 3.5},
    Goal{.name = "linearizable gets ÷ echo",
         .ours = {kCairn, kGet},
         .theirs = {{kEcho, kGet}},
         .least = 0.55,
         .aim = 0.68},
    Goal{.name = "serializable gets ÷ etcd",
         .ours = {kCairn, kGetSerializable},
         .theirs = {{kEtcd, kGetSerializable}},
         .least = 2.0,
         .aim = 2.5},
    Goal{.name = "serializable gets ÷ echo",
         .ours = {kCairn, kGetSerializable},
         .theirs = {{kEcho, kGet}},
         .least = 0.60,
         .aim = 0.70},
    Goal{.name = "one-put transactions ÷ etcd",
         .ours = {kCairn, kTxn},
         .theirs = {{kEtcd, kTxn}},
         .least = 3,
         .aim = 4},
    Goal{.name = "one-put transactions ÷ own puts",
         .ours = {kCairn, kTxn},
         .theirs = {{kCairn, kPutLikeTxn}},
         .least = 0.85,
         .aim = 0.95},
    Goal{.name = "ranges of 1,000 keys ÷ etcd",
         .ours = {kCairn, kRange},
         .theirs = {{kEtcd, kRange}},
         .least = 1.5,
         .aim = 3},
    Goal{.name = "server CPU per put ÷ etcd",
         .figure = Figure::kServerCpu,
         .ours = {kCairn, kPut},
         .theirs = {{kEtcd, kPut}},
         .least = 0.50,
         .aim = 0.35},
    Goal{.name = "puts by pipelined sessions ÷ etcd’s",
         .ours = {kCairn, kPipeline},
         .theirs = {{kEtcd, kPut}},
         .least = 4,
         .aim = 8},
    Goal{.name = "puts by pipelined sessions, a second",
         .ours = {kCairn, kPipeline},
         .theirs = std::nullopt,
         .least = 50'000,
         .aim = 85'000},
    Goal{.name = "puts by pipelined sessions ÷ echo",
         .ours = {kCairn, kPipeline},
         .theirs = {{kEcho, kPut}},
         .least = 1.8,
         .aim = 3},
    Goal{.name = "Kubernetes mix, TLS ÷ etcd",
         .ours = {kCairn, kKubernetes},
         .theirs = {{kEtcd, kKubernetes}},
         .least = 3,
         .aim = 5},
    Goal{.name = "event p99, 10,000 watchers ÷ etcd",
         .figure = Figure::kP99,
         .ours = {kCairn, kWatchMany},
         .theirs = {{kEtcd, kWatchMany}},
         .least = 0.5,
         .aim = 0.3},
    Goal{.name = "event p99, 100 watchers ÷ etcd",
         .figure = Figure::kP99,
         .ours = {kCairn, kWatchOften},
         .theirs = {{kEtcd, kWatchOften}},
         .least = 0.5,
         .aim = 0.3},
    Goal{.name = "memory with many keys ÷ etcd",
         .figure = Figure::kMemory,
         .ours = {kCairnAlone, kFillMany},
         .theirs = {{kEtcdAlone, kFillMany}},
         .least = 0.50,
         .aim = 0.35},
    Goal{.name = "the same after a restart",
         .figure = Figure::kMemory,
         .ours = {kCairnAlone, kFirstRead},
         .theirs = {{kEtcdAlone, kFirstRead}},
         .least = 0.50,
         .aim = 0.35},
    Goal{.name = "restart with them to a read ÷ etcd",
         .figure = Figure::kP50,
         .ours = {kCairnAlone, kFirstRead},
         .theirs = {{kEtcdAlone, kFirstRead}},
         .least = 0.20,
         .aim = 0.08},
    Goal{.name = "puts, grown store ÷ small one",
         .ours = {kCairn, kPutGrown},
         .theirs = {{kCairn, kPutSmall}},
         .least = 0.6,
         .aim = 0.75},
    Goal{.name = "the same with popular keys",
         .ours = {kCairn, kPutGrownZipf},
         .theirs = {{kCairn, kPutSmallZipf}},
         .least = 0.8,
         .aim = 0.9},
    Goal{.name = "leader killed to a write, p50 ms",
         .figure = Figure::kP50,
         .ours = {kCairn, kLeaderKilled},
         .theirs = std::nullopt,
         .least = 250,
         .aim = 120},
    Goal{.name = "leader killed to a write, p99 ms",
         .figure = Figure::kP99,
         .ours = {kCairn, kLeaderKilled},
         .theirs = std::nullopt,
         .least = 600,
         .aim = 300},
    Goal{.name = "leader frozen to a write, p99 ms",
         .figure = Figure::kP99,
         .ours = {kCairn, kLeaderFrozen},
         .theirs = std::nullopt,
         .least = 1000,
         .aim = 700},
    Goal{.name = "put p99.9 in maintenance ÷ without",
         .json_name = "put p99.9 beside chores ÷ without",
         .figure = Figure::kP999,
         .ours = {kCairn, kPutBesideChores},
         .theirs = {{kCairn, kPutCalm}},
         .least = 3,
         .aim = 1.5},
};

std::vector<double> Values(const Comparison& comparison, const Comparison::Key& key, Figure figure) {
  std::vector<double> values;
  const auto found = comparison.measurements.find(key);
  if (found == comparison.measurements.end()) return values;
  for (const Measurement& measurement : found->second) values.push_back(ValueOf(measurement, figure));
  return values;
}

// CPU usage is 0 for servers that this process may not inspect.
bool Known(const std::vector<double>& values) {
  return !values.empty() && std::ranges::all_of(values, [](double value) { return value > 0; });
}

}  // namespace

std::span<const Goal> Goals() { return kGoals; }

double ValueOf(const Measurement& measurement, Figure figure) {
  const auto millis = [&measurement](double part) {
    return static_cast<double>(measurement.total.latencies.Percentile(part)) / 1e6;
  };
  switch (figure) {
    case Figure::kRate:
      return measurement.PerSecond();
    case Figure::kP50:
      return millis(0.5);
    case Figure::kP99:
      return millis(0.99);
    case Figure::kP999:
      return millis(0.999);
    case Figure::kServerCpu:
      return measurement.CpuPerOperation(measurement.ServerCpuSeconds());
    case Figure::kMemory:
      break;
  }
  double megabytes = 0;
  for (const ServerUsage& server : measurement.servers)
    megabytes += static_cast<double>(server.own_bytes) / 1e6;
  return megabytes;
}

bool ReachedRate(const std::vector<Measurement>& rounds) {
  return std::ranges::all_of(rounds, &Measurement::ReachedRate);
}

std::vector<Standing> Judge(const Comparison& comparison) {
  std::vector<Standing> standings;
  for (const Goal& goal : kGoals) {
    const std::vector<double> ours = Values(comparison, goal.ours, goal.figure);
    if (!Known(ours)) continue;
    Standing standing{.goal = &goal, .ours = Summarize(ours).median, .ratio = Summarize(ours)};
    if (goal.theirs) {
      const std::vector<double> theirs = Values(comparison, *goal.theirs, goal.figure);
      if (!Known(theirs) || !ReachedRate(comparison.measurements.at(*goal.theirs))) continue;
      standing.theirs = Summarize(theirs).median;
      standing.ratio = Ratio(ours, theirs);
    }
    const double value = standing.ratio.median;
    standing.reached = goal.aim < goal.least ? value <= goal.least : value >= goal.least;
    standings.push_back(standing);
  }
  return standings;
}

}  // namespace cairn::bench
