// cairn-bench put, get, ...: runs one load against an existing cluster.

#include <fmt/format.h>

#include <cstdio>

#include "cmd/cairn-bench/load/measure.h"
#include "cmd/cairn-bench/load/rate_search.h"
#include "cmd/cairn-bench/load_flags.h"
#include "cmd/cairn-bench/report/html_report.h"
#include "cmd/cairn-bench/report/json_report.h"
#include "cmd/cairn-bench/report/text_report.h"
#include "cmd/cairn-bench/subcommands.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::StatusOr<Measurement> MeasureWithProgress(const LoadOptions& options) {
  ProgressLine progress(options.operation);
  return Measure(options, progress);
}

absl::StatusOr<Measurement> MeasureOrSearch(const LoadCommand& command) {
  LoadOptions options = command.options;
  if (!command.max_p99 || !options.rate) return MeasureWithProgress(options);
  const std::chrono::milliseconds max_p99 = *command.max_p99;
  return FindHighestRate(*options.rate, max_p99, [&](double rate) {
    options.rate = rate;
    absl::StatusOr<Measurement> run = MeasureWithProgress(options);
    if (run.ok()) fmt::print(stderr, "{}\n", RateSummary(*run, max_p99));
    return run;
  });
}

}  // namespace

int RunLoad(const OperationKind& kind, int argc, char** argv) {
  const LoadCommand command = ParseLoad(kind, argc, argv);
  if (command.exit_code) return *command.exit_code;
  const absl::StatusOr<Measurement> measurement = MeasureOrSearch(command);
  if (!measurement.ok()) {
    fmt::print(stderr, "Error: {}\n", MessageOf(measurement.status()));
    return kFailed;
  }
  if (command.json) {
    fmt::print("{}", JsonLine(JsonReport(*measurement)));
  } else {
    fmt::print("{}", TextReport(*measurement));
  }
  if (!command.html.empty()) {
    const absl::Status written = WritePage(command.html, PageData(*measurement), TextReport(*measurement));
    if (!written.ok()) {
      fmt::print(stderr, "Error: {}\n", MessageOf(written));
      return kFailed;
    }
  }
  return measurement->total.latencies.count() > 0 && measurement->total.errors == 0 ? kOk : kFailed;
}

}  // namespace cairn::bench
