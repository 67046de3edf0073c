#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::milliseconds kShortestTurn{400};  // A load without any response is an error.

}  // namespace

// The difference is a few percent, less than a shared machine's speed varies within a minute. So the two
// loads alternate in short turns, and adjacent turns are compared.
absl::Status RunSessionTrial(const TrialContext& context) {
  CompareOptions options = context.options;
  if (options.session_turns == 0) return absl::OkStatus();
  options.duration = std::max(options.duration / 4, kShortestTurn);
  options.warm_up /= 4;
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(BenchTarget::kCairn, options, context.directory));
  LoadDriver driver("sessions", BenchTarget::kCairn, servers->endpoints(), context.comparison);
  CAIRN_RETURN_IF_ERROR(driver.Fill(Pipelined(OptionsOf(ComparedLoad::kPut, options))).status());
  std::array loads = {ComparedLoad::kPutInSession, ComparedLoad::kPutWithoutSession};
  for (int turn = 0; turn < options.session_turns; ++turn) {
    // Record both or neither: they are paired by index.
    CAIRN_ASSIGN_OR_RETURN(Measurement first, driver.Run(NameOf(loads[0]), OptionsOf(loads[0], options)));
    CAIRN_RETURN_IF_ERROR(driver.Measure(loads[1], OptionsOf(loads[1], options)));
    driver.Record(loads[0], std::move(first));
    std::swap(loads[0], loads[1]);
  }
  return absl::OkStatus();
}

}  // namespace cairn::bench
