#include "cmd/cairn-bench/compare/meter.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "cmd/cairn-bench/compare/load_user.h"
#include "cmd/cairn-bench/compare/others_cpu.h"
#include "cmd/cairn-bench/load/listener_search.h"
#include "jepsen/cluster/interrupt.h"
#include "raft/base/status.h"

namespace cairn::bench {

Meter::Meter(std::string stage, Contender contender, std::vector<kv::client::Endpoint> endpoints,
             Comparison& comparison)
    : stage_(std::move(stage)),
      contender_(contender),
      endpoints_(std::move(endpoints)),
      comparison_(comparison) {}

absl::StatusOr<Measurement> Meter::Try(std::string_view what, LoadOptions options) {
  if (jepsen::interrupted) return absl::CancelledError("interrupted");
  const std::string title = fmt::format("{}, {}: {}", stage_, NameOf(contender_), what);
  ProgressLine progress(title);
  options.endpoints = endpoints_;
  if (comparison_.secure && contender_ != Contender::kEcho) {
    options.user = kLoadUser;
    options.password = kLoadPassword;
  }
  options.servers = FindListeners(endpoints_);
  std::vector<pid_t> processes = options.servers;
  processes.push_back(getpid());
  const OthersCpu others(std::move(processes));
  absl::StatusOr<Measurement> measurement = bench::Measure(options, progress);
  comparison_.others_cpu = std::max(comparison_.others_cpu, others.Share());
  if (!measurement.ok()) return Annotate(measurement.status(), title);
  if (measurement->total.latencies.count() > 0) return measurement;
  const auto& texts = measurement->tally.error_texts();
  return absl::UnavailableError(
      fmt::format("{}: no request succeeded{}", title, texts.empty() ? "" : ": " + texts.begin()->first));
}

absl::Status Meter::Measure(Load load, LoadOptions options) {
  CAIRN_ASSIGN_OR_RETURN(Measurement measurement, Try(NameOf(load), std::move(options)));
  Keep(load, std::move(measurement));
  return absl::OkStatus();
}

absl::StatusOr<Measurement> Meter::Fill(LoadOptions options) {
  const std::int64_t keys = options.key_space;
  const std::int64_t together = std::max<std::int64_t>(options.pipeline, 1);
  options.keys = KeyOrder::kSequential;
  options.total = (keys + together - 1) / together;
  options.warm_up = {};  // It would take the first keys, and they would not be counted.
  CAIRN_ASSIGN_OR_RETURN(Measurement filled, Try(fmt::format("writing {} keys", keys), std::move(options)));
  const std::int64_t written = filled.total.latencies.count();
  if (written >= keys) return filled;
  return absl::UnavailableError(
      fmt::format("{} stored only {} of {} keys", NameOf(contender_), written, keys));
}

void Meter::Keep(Load load, Measurement measurement) {
  comparison_.measurements[{contender_, load}].push_back(std::move(measurement));
}

double ShareOfRate(const Measurement& measurement, double share) {
  constexpr double kLeast = 10;
  return std::max(measurement.PerSecond() * share, kLeast);
}

Measurement MeasurementOf(std::span<const Clock::duration> times) {
  Measurement measurement;
  for (const Clock::duration time : times) {
    measurement.tally.Answered({}, time, /*found=*/true);
    measurement.seconds += std::chrono::duration<double>(time).count();
  }
  measurement.total = measurement.tally.Total();
  return measurement;
}

}  // namespace cairn::bench
