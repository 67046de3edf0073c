#include "cmd/cairn-bench/report/warnings.h"

#include <fmt/format.h>

namespace cairn::bench {
namespace {

constexpr double kBusy = 0.9;

}  // namespace

std::vector<std::string> WarningsOf(const Measurement& measurement) {
  std::vector<std::string> warnings;
  const LoadOptions& options = measurement.options;
  if (measurement.busiest_thread > kBusy) {
    warnings.emplace_back(
        "a thread of cairn-bench computed, or waited for a core, for more than 90 % of the time: the server "
        "may "
        "be faster than this. Give it more with --threads, or a machine of its own");
  }
  if (!measurement.ReachedRate()) {
    warnings.push_back(
        fmt::format("the rate was not reached: {:.0f} of {:.0f} a second. Requests waited for an idle "
                    "client, and latencies include that wait; with more --clients, more are in flight",
                    measurement.PerSecond(), *options.rate));
  }
  if (measurement.watch_lag_seconds > measurement.seconds / 10) {
    warnings.push_back(fmt::format("watches were {:.2f} s behind at the end, which counts as part of the run",
                                   measurement.watch_lag_seconds));
  }
  if (measurement.stats.not_found() > 0) {
    const bool reads = options.operation != "keep-alive" && options.operation != "txn";
    warnings.push_back(fmt::format(
        "{} of {} responses lacked the requested data{}", measurement.stats.not_found(),
        measurement.total.latencies.count(),
        reads ? fmt::format(
                    ": write the keys first, with 'cairn-bench put --keys sequential --total {}' and the "
                    "same --key-size and --key-space",
                    options.key_space)
              : ""));
  }
  return warnings;
}

}  // namespace cairn::bench
