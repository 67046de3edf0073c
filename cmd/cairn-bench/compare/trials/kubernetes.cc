#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "cmd/cairn-bench/load/rate_search.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::milliseconds kNodeLeaseP99{100};

absl::StatusOr<Measurement> MeasureOnNewCluster(BenchTarget target, Load kind, LoadOptions load,
                                                const TrialContext& context) {
  CompareOptions options = context.options;
  options.tls = true;
  options.secure = false;  // Kubernetes has a client certificate, but no user.
  sync();
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(context.directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers, StartServers(target, options, data.path()));
  load.compact_every = load.duration / 4;
  return LoadDriver("Kubernetes", target, servers->endpoints(), context.comparison)
      .Run(NameOf(kind), std::move(load));
}

absl::StatusOr<Measurement> MeasureKubernetes(BenchTarget target, const TrialContext& context) {
  LoadOptions load = OptionsOf(Load::kKubernetes, context.options);
  load.duration *= 4;  // Long enough for leases to expire.
  return MeasureOnNewCluster(target, Load::kKubernetes, std::move(load), context);
}

// Searches with short runs. Only a run of the full length counts, so the rate is lowered until one holds.
absl::Status MeasureNodeLeases(BenchTarget target, const TrialContext& context) {
  constexpr int kFullRunsMax = 3;
  constexpr double kRateStep = 0.8;
  LoadOptions load = OptionsOf(Load::kNodeLeases, context.options);
  const auto measure = [&](double rate) {
    load.rate = rate;
    absl::StatusOr<Measurement> run = MeasureOnNewCluster(target, Load::kNodeLeases, load, context);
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
    context.comparison.measurements[{target, Load::kNodeLeases}].push_back(std::move(full));
    return absl::OkStatus();
  }
  return absl::UnavailableError(fmt::format("{} held no rate down to {:.0f}/s for {} s", NameOf(target),
                                            load.rate.value_or(0), context.options.node_lease_seconds));
}

}  // namespace

absl::Status RunKubernetesTrial(const TrialContext& context) {
  std::array order = {BenchTarget::kCairn, BenchTarget::kEtcd};
  for (int round = 0; round < context.options.kubernetes_rounds; ++round) {
    // Both or neither: ratios are taken within a round.
    CAIRN_ASSIGN_OR_RETURN(Measurement first, MeasureKubernetes(order[0], context));
    CAIRN_ASSIGN_OR_RETURN(Measurement second, MeasureKubernetes(order[1], context));
    context.comparison.measurements[{order[0], Load::kKubernetes}].push_back(std::move(first));
    context.comparison.measurements[{order[1], Load::kKubernetes}].push_back(std::move(second));
    std::swap(order[0], order[1]);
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
