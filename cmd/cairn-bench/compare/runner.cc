#include "cmd/cairn-bench/compare/runner.h"

#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>
#include <utility>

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
std::vector<Item> OrderForRound(std::span<const Item> items, int round) {
  std::vector<Item> order(items.begin(), items.end());
  if (round % 2 == 0) std::ranges::reverse(order);
  return order;
}

// Measures each target once with all its loads.
class Round {
 public:
  // `number` counts from 1. `directory` holds the servers' data.
  Round(int number, const CompareOptions& options, std::string directory, BenchComparison& comparison)
      : number_(number), options_(options), directory_(std::move(directory)), comparison_(comparison) {}

  absl::Status Run() {
    for (const BenchTarget target : OrderForRound(BenchTargets(), number_)) {
      CAIRN_RETURN_IF_ERROR(MeasureTarget(target));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status MeasureTarget(BenchTarget target) {
    sync();  // The previous target's dirty pages must not slow this one.
    CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(directory_));
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                           StartServers(target, options_, data.path()));
    LoadDriver driver(fmt::format("round {} of {}", number_, options_.rounds), target, servers->endpoints(),
                      comparison_);
    CAIRN_RETURN_IF_ERROR(MeasureLoads(EmptyStoreLoadsOf(target), driver));
    const std::span<const ComparedLoad> loads = LoadsOf(target);
    if (loads.empty()) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(driver.Fill(OptionsOf(ComparedLoad::kPut, options_)).status());
    CAIRN_RETURN_IF_ERROR(MeasureLoads(loads, driver));
    // Runs last: it writes as much as all other loads together, and they need a store as large as etcd's.
    if (target != BenchTarget::kCairn) return absl::OkStatus();
    LoadOptions pipelined = OptionsOf(ComparedLoad::kPipeline, options_);
    pipelined.duration *= options_.pipeline_duration_factor;
    return driver.Measure(ComparedLoad::kPipeline, std::move(pipelined));
  }

  absl::Status MeasureLoads(std::span<const ComparedLoad> loads, LoadDriver& driver) {
    for (const ComparedLoad load : OrderForRound(loads, number_)) {
      LoadOptions wanted = OptionsOf(load, options_);
      if (load == ComparedLoad::kPut || load == ComparedLoad::kPutPeak)
        wanted.duration *= options_.put_duration_factor;
      if (load == ComparedLoad::kPutPaced) {
        // All targets use cairn's rate: from this round, or in reversed order from the previous one.
        wanted.rate = ShareOfRate(
            comparison_.measurements.at({BenchTarget::kCairn, ComparedLoad::kPutPeak}).back(), 0.5);
      }
      CAIRN_RETURN_IF_ERROR(driver.Measure(load, std::move(wanted)));
    }
    return absl::OkStatus();
  }

  const int number_;
  const CompareOptions& options_;
  const std::string directory_;
  BenchComparison& comparison_;
};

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
    sync();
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
  for (int round = 1; round <= options.rounds; ++round) {
    comparison.rounds_status = Round(round, options, folder.path() + "/servers", comparison).Run();
    if (comparison.rounds_status.ok()) continue;
    if (round == 1) return comparison.rounds_status;
    // Drop the incomplete round: ratios need both sides.
    const auto whole = static_cast<std::size_t>(round - 1);
    for (auto& [key, measurements] : comparison.measurements) measurements.resize(whole);
    return comparison;
  }
  RunTrials({.options = options, .directory = folder.path() + "/servers", .comparison = comparison});
  return comparison;
}

}  // namespace cairn::bench
