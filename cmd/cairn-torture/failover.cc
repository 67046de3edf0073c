// cairn-torture failover: measures write unavailability after a leader failure.

#include <CLI/CLI.hpp>
#include <string>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"

namespace cairn::torture {

int Failover(int argc, char** argv) {
  jepsen::RunOptions options = OptionsWithoutNemesis();
  jepsen::FailoverOptions& failover = options.failover.emplace();
  std::string signal = "KILL";
  bool cut_off = false;
  double max_median_ms = 0;
  double max_ms = 0;

  CLI::App app(
      "Kills the leader of a cluster again and again, under load, and measures the time from the signal to\n"
      "the first acknowledgement of a write that began after it. Everything is checked as in a run.",
      "cairn-torture failover");
  AddServerFlags(app, options);
  app.add_option("--kills", failover.times, "how many times")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  app.add_option("--signal", signal, "KILL, or STOP (and CONT afterwards)")
      ->check(CLI::IsMember({"KILL", "STOP"}))
      ->capture_default_str();
  app.add_flag("--cut-off", cut_off, "partition the leader instead of signalling it")->excludes("--signal");
  app.add_option("--max-median-ms", max_median_ms, "fail if the median is longer (default: no limit)")
      ->check(CLI::PositiveNumber);
  app.add_option("--max-ms", max_ms, "fail if any failover takes longer (default: no limit)")
      ->check(CLI::PositiveNumber);
  return ParseAndRun(app, argc, argv, options, [&] {
    if (signal == "STOP") failover.fault = jepsen::LeaderFault::kPause;
    if (cut_off) failover.fault = jepsen::LeaderFault::kIsolate;
    if (max_median_ms > 0) failover.max_median_ms = max_median_ms;
    if (max_ms > 0) failover.max_ms = max_ms;
  });
}

}  // namespace cairn::torture
