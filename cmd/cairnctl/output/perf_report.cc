#include "cmd/cairnctl/output/perf_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace cairn::ctl {
namespace {

double Deviation(const std::vector<double>& values) {
  if (values.empty()) return 0;
  double sum = 0;
  for (const double value : values) sum += value;
  const double mean = sum / static_cast<double>(values.size());
  double squares = 0;
  for (const double value : values) squares += (value - mean) * (value - mean);
  return std::sqrt(squares / static_cast<double>(values.size()));
}

}  // namespace

std::optional<PerfLoad> FindPerfLoad(std::string_view name) {
  if (name == "s" || name == "small") return PerfLoad{.writes_per_second = 150, .clients = 50};
  if (name == "m" || name == "medium") return PerfLoad{.writes_per_second = 1000, .clients = 200};
  if (name == "l" || name == "large") return PerfLoad{.writes_per_second = 8000, .clients = 500};
  if (name == "xl" || name == "xLarge") return PerfLoad{.writes_per_second = 15000, .clients = 1000};
  return std::nullopt;
}

PerfVerdict EvaluatePerf(const PerfLoad& load, const PerfResult& result) {
  PerfVerdict verdict{.text = "", .passed = true};
  if (!result.errors.empty()) {
    verdict.passed = false;
    verdict.text += "FAIL: too many errors\n";
    for (const auto& [message, count] : result.errors) {
      verdict.text += fmt::format("FAIL: ERROR({}) -> {}\n", message, count);
    }
  }
  // As in etcdctl, not every failure line begins with FAIL.
  const auto check = [&](bool fine, const std::string& pass, const std::string& fail) {
    verdict.passed = verdict.passed && fine;
    verdict.text += (fine ? pass : fail) + "\n";
  };
  const double throughput =
      result.total_seconds > 0 ? static_cast<double>(result.seconds.size()) / result.total_seconds : 0;
  const auto shown = static_cast<std::int64_t>(throughput) + 1;
  check(throughput / load.writes_per_second > 0.9, fmt::format("PASS: Throughput is {} writes/s", shown),
        fmt::format("FAIL: Throughput too low: {} writes/s", shown));
  const auto slowest = std::max_element(result.seconds.begin(), result.seconds.end());
  const double longest = slowest == result.seconds.end() ? 0 : *slowest;
  check(longest <= 0.5, fmt::format("PASS: Slowest request took {:f}s", longest),
        fmt::format("Slowest request took too long: {:f}s", longest));
  const double deviation = Deviation(result.seconds);
  check(deviation <= 0.1, fmt::format("PASS: Stddev is {:f}s", deviation),
        fmt::format("Stddev too high: {:f}s", deviation));
  verdict.text += verdict.passed ? "PASS\n" : "FAIL\n";
  return verdict;
}

}  // namespace cairn::ctl
