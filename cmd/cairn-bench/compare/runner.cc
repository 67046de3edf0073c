#include "cmd/cairn-bench/compare/runner.h"

#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "jepsen/cluster/interrupt.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// Syncs are free on tmpfs.
bool IsInMemory(const std::string& path) {
  struct statfs system{};
  return statfs(path.c_str(), &system) == 0 && system.f_type == TMPFS_MAGIC;
}

// Reverses the order in even rounds, to cancel any bias from running first or last.
template <typename Item>
std::vector<Item> OrderForRound(std::vector<Item> items, int round) {
  if (round % 2 == 0) std::ranges::reverse(items);
  return items;
}

// Measures one target with all its loads. `round` counts from 1.
absl::Status MeasureTarget(BenchTarget target, int round, const TrialContext& context) {
  const CompareOptions& options = context.options;
  CAIRN_ASSIGN_OR_RETURN(const auto servers, StartServers(target, options, context.directory));
  LoadDriver driver(fmt::format("round {} of {}", round, options.rounds), target, servers->endpoints(),
                    context.comparison);
  std::vector<ComparedLoad> loads = {
      ComparedLoad::kPut, ComparedLoad::kPutPeak, ComparedLoad::kPutOneClient,   ComparedLoad::kGetPeak,
      ComparedLoad::kGet, ComparedLoad::kRange,   ComparedLoad::kGetSerializable};
  if (MembersOf(target) > 1) {
    // Transactions run on the empty store, and all other loads after every key is written.
    CAIRN_RETURN_IF_ERROR(driver.Measure(ComparedLoad::kTxn, OptionsOf(ComparedLoad::kTxn, options)));
  } else {
    loads.resize(1);  // A single member is measured only with puts.
  }
  CAIRN_RETURN_IF_ERROR(driver.Fill(OptionsOf(ComparedLoad::kPut, options)).status());
  for (const ComparedLoad load : OrderForRound(std::move(loads), round)) {
    LoadOptions wanted = OptionsOf(load, options);
    if (load == ComparedLoad::kPut || load == ComparedLoad::kPutPeak)
      wanted.duration *= options.put_duration_factor;
    CAIRN_RETURN_IF_ERROR(driver.Measure(load, std::move(wanted)));
  }
  // Runs last: it writes as much as all other loads together, and they need a store as large as etcd's.
  if (target != BenchTarget::kCairn) return absl::OkStatus();
  LoadOptions pipelined = OptionsOf(ComparedLoad::kPipeline, options);
  pipelined.duration *= options.pipeline_duration_factor;
  return driver.Measure(ComparedLoad::kPipeline, std::move(pipelined));
}

absl::Status RunRound(int round, const TrialContext& context) {
  const std::vector<BenchTarget> targets = {BenchTarget::kCairnSingle, BenchTarget::kEtcdSingle,
                                            BenchTarget::kCairn, BenchTarget::kEtcd};
  for (const BenchTarget target : OrderForRound(targets, round)) {
    CAIRN_RETURN_IF_ERROR(MeasureTarget(target, round, context));
  }
  return absl::OkStatus();
}

struct Trial {
  std::string_view what;
  absl::Status (*run)(const TrialContext& context);
};

constexpr std::array kTrials = {Trial{"the rounds of the Kubernetes mix", RunKubernetesTrial},
                                Trial{"node Leases", RunNodeLeaseTrial},
                                Trial{"puts with TLS and auth", RunSecureTrial},
                                Trial{"puts beside a flood", RunNeighborTrial},
                                Trial{"expiring leases", RunLeaseExpiryTrial},
                                Trial{"puts in sessions", RunSessionTrial},
                                Trial{"memory and a restart", RunRestartTrial},
                                Trial{"failovers", RunFailoverTrial},
                                Trial{"puts during maintenance", RunMaintenanceTrial},
                                Trial{"puts into a grown store", RunGrowthTrial},
                                Trial{"puts at a low rate", RunLowRateTrial},
                                Trial{"puts by the Go client", RunGoClientTrial},
                                Trial{"sustained node Leases", RunSustainedLeaseTrial},
                                Trial{"sustained puts", RunSustainedPutTrial},
                                Trial{"updates of a large store", RunLargeStoreTrial}};

// A failed trial does not stop the others.
void RunTrials(const TrialContext& context) {
  for (const Trial& trial : kTrials) {
    if (jepsen::interrupted) return;
    const absl::StatusOr<ScopedDirectory> data = ScopedDirectory::Make(context.directory);
    const absl::Status status = data.ok() ? trial.run(context) : data.status();
    if (status.ok()) continue;
    context.comparison.failed_trials.push_back(
        Annotate(status, fmt::format("{} were not measured", trial.what)));
  }
}

}  // namespace

absl::StatusOr<BenchComparison> Compare(const CompareOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory folder, ScopedDirectory::MakeForProcess(options.data));
  BenchComparison comparison;
  CAIRN_ASSIGN_OR_RETURN(comparison.etcd_version, VersionOf(options.etcd, folder.path()));
  comparison.secure = options.secure;
  comparison.in_memory = IsInMemory(folder.path());
  const TrialContext context{
      .options = options, .directory = folder.path() + "/servers", .comparison = comparison};
  for (int round = 1; round <= options.rounds; ++round) {
    comparison.rounds_status = RunRound(round, context);
    if (comparison.rounds_status.ok()) continue;
    if (round == 1) return comparison.rounds_status;
    // Drop the incomplete round: ratios need both sides.
    const auto whole = static_cast<std::size_t>(round - 1);
    for (auto& [key, measurements] : comparison.measurements) measurements.resize(whole);
    return comparison;
  }
  RunTrials(context);
  return comparison;
}

}  // namespace cairn::bench
