#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <utility>

#include "cmd/cairn-bench/compare/trials/trials.h"
#include "cmd/cairn-bench/load/rate_search.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::milliseconds kNodeLeaseP99{100};

// Searches with short runs. Only a run of the full length counts, so the rate is lowered until one holds.
absl::Status MeasureNodeLeases(BenchTarget target, const TrialContext& context) {
  constexpr int kFullRunsMax = 3;
  constexpr double kRateStep = 0.8;
  LoadOptions load = OptionsOf(ComparedLoad::kNodeLeases, context.options);
  const auto measure = [&](double rate) {
    load.rate = rate;
    load.compact_every = load.duration / 4;
    absl::StatusOr<Measurement> run = MeasureOverTls(target, ComparedLoad::kNodeLeases, load, context);
    if (run.ok())
      fmt::print(stderr, "Node Leases, {}: {}\n", NameOf(target), RateSummary(*run, kNodeLeaseP99));
    return run;
  };
  load.duration *= 4;
  CAIRN_ASSIGN_OR_RETURN(const Measurement found,
                         FindHighestRate(load.rate.value_or(0), kNodeLeaseP99, measure));
  load.duration = std::chrono::seconds(context.options.node_lease_seconds);
  double candidate = found.options.rate.value_or(0);
  for (int i = 0; i < kFullRunsMax; ++i, candidate *= kRateStep) {
    CAIRN_ASSIGN_OR_RETURN(Measurement full, measure(candidate));
    if (!HoldsRate(full, kNodeLeaseP99)) continue;
    context.comparison.measurements[{target, ComparedLoad::kNodeLeases}].push_back(std::move(full));
    return absl::OkStatus();
  }
  return absl::UnavailableError(fmt::format("{} held no rate down to {:.0f}/s for {} s", NameOf(target),
                                            load.rate.value_or(0), context.options.node_lease_seconds));
}

}  // namespace

absl::Status RunKubernetesTrial(const TrialContext& context) {
  LoadOptions load = OptionsOf(ComparedLoad::kKubernetes, context.options);
  load.compact_every = load.duration;
  load.duration *= 4;  // Long enough for leases to expire.
  return CompareOverTls(ComparedLoad::kKubernetes, load, context.options.kubernetes_rounds, context);
}

absl::Status RunSustainedLeaseTrial(const TrialContext& context) {
  if (context.options.sustained_lease_seconds == 0) return absl::OkStatus();
  LoadOptions load = OptionsOf(ComparedLoad::kNodeLeases, context.options);
  load.duration = std::chrono::seconds(context.options.sustained_lease_seconds);
  load.compact_every = load.duration * 5 / 12;  // Five minutes in twelve.
  load.timeout = std::chrono::minutes(1);       // A failed request has no latency.
  for (const BenchTarget target : {BenchTarget::kCairn, BenchTarget::kEtcd}) {
    CAIRN_ASSIGN_OR_RETURN(Measurement measured,
                           MeasureOverTls(target, ComparedLoad::kNodeLeasesSustained, load, context));
    context.comparison.measurements[{target, ComparedLoad::kNodeLeasesSustained}].push_back(
        std::move(measured));
  }
  return absl::OkStatus();
}

absl::Status RunNodeLeaseTrial(const TrialContext& context) {
  if (context.options.node_lease_seconds == 0) return absl::OkStatus();
  absl::Status status = MeasureNodeLeases(BenchTarget::kCairn, context);
  if (!absl::IsCancelled(status)) status.Update(MeasureNodeLeases(BenchTarget::kEtcd, context));
  return status;
}

}  // namespace cairn::bench
