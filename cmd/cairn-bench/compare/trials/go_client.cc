#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "jepsen/cluster/process.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::Status MeasureCheckPerf(BenchTarget target, const TrialContext& context) {
  CAIRN_ASSIGN_OR_RETURN(const auto servers, StartServers(target, context.options, context.directory));
  std::vector<std::string> addresses;
  for (const kv::client::Endpoint& endpoint : servers->endpoints()) addresses.push_back(endpoint.target);
  // Variables, because etcdctl rejects a flag that the user's environment also sets.
  jepsen::Process check(
      {.command = {context.options.etcdctl, "check", "perf", "--load=xl"},
       .log = servers->directory() + "/etcdctl.log",
       .environment = {fmt::format("ETCDCTL_ENDPOINTS={}", JoinText(addresses, ",")), "ETCDCTL_API=3"}});
  CAIRN_RETURN_IF_ERROR(check.Start());
  const jepsen::ExitStatus end = check.Wait(std::chrono::minutes(5));  // It fails below its own threshold.
  std::ifstream output(check.log());
  for (std::string before, word; output >> word; before = word) {
    int rate = 0;
    if (word != "writes/s" || !absl::SimpleAtoi(before, &rate) || rate <= 0) continue;
    const Clock::duration each = Clock::duration(std::chrono::seconds(1)) / rate;
    context.comparison.measurements[{target, ComparedLoad::kGoClient}].push_back(MeasurementOf({&each, 1}));
    return absl::OkStatus();
  }
  return absl::InternalError(fmt::format("{} printed no throughput for {}, and {}", context.options.etcdctl,
                                         NameOf(target), end.description()));
}

}  // namespace

absl::Status RunGoClientTrial(const TrialContext& context) {
  if (context.options.etcdctl.empty()) return absl::OkStatus();
  if (context.options.secure) return absl::InvalidArgumentError("--etcdctl does not support --secure");
  CAIRN_RETURN_IF_ERROR(MeasureCheckPerf(BenchTarget::kCairn, context));
  return MeasureCheckPerf(BenchTarget::kEtcd, context);
}

}  // namespace cairn::bench
