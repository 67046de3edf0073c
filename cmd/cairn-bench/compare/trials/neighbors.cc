#include <unistd.h>

#include <array>
#include <future>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

struct Neighbors {
  Load quiet;
  Load flood;
};

// In this order, because a flood's background work outlasts it.
constexpr std::array kNeighbors = {Neighbors{Load::kQuietBesideRanges, Load::kFloodOfRanges},
                                   Neighbors{Load::kQuietBesideSmallPuts, Load::kFloodOfSmallPuts},
                                   Neighbors{Load::kQuietBesideLargePuts, Load::kFloodOfLargePuts}};

absl::Status MeasureNeighbors(BenchTarget target, const TrialContext& context) {
  sync();
  const CompareOptions& options = context.options;
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(context.directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers, StartServers(target, options, data.path()));
  LoadDriver driver("neighbors", target, servers->endpoints(), context.comparison);
  CAIRN_RETURN_IF_ERROR(driver.Fill(OptionsOf(Load::kPut, options)).status());
  Comparison unrecorded;  // A driver is not thread-safe.
  unrecorded.secure = context.comparison.secure;
  LoadDriver flooder("neighbors", target, servers->endpoints(), unrecorded);
  for (const Neighbors& loads : kNeighbors) {
    LoadOptions flood = OptionsOf(loads.flood, options);
    LoadOptions quiet = OptionsOf(loads.quiet, options);
    quiet.channels = 3;
    quiet.timeout = flood.timeout = std::chrono::minutes(1);  // A failed request has no latency.
    auto flooding = std::async(std::launch::async, [&] { return flooder.Run(NameOf(loads.flood), flood); });
    CAIRN_RETURN_IF_ERROR(driver.Measure(loads.quiet, quiet));
    absl::StatusOr<Measurement> flooded = flooding.get();
    // The requests of the warm-up can outlast the measurement, so that none counts.
    if (absl::IsUnavailable(flooded.status())) {
      context.comparison.failed_trials.push_back(flooded.status());
      continue;
    }
    CAIRN_RETURN_IF_ERROR(flooded.status());
    driver.Record(loads.flood, *std::move(flooded));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunNeighborTrial(const TrialContext& context) {
  for (int round = 0; round < context.options.neighbor_rounds; ++round) {
    CAIRN_RETURN_IF_ERROR(MeasureNeighbors(BenchTarget::kCairn, context));
    CAIRN_RETURN_IF_ERROR(MeasureNeighbors(BenchTarget::kEtcd, context));
  }
  return absl::OkStatus();
}

}  // namespace cairn::bench
