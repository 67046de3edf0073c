#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials.h"
#include "cmd/cairn-bench/load/listener_search.h"
#include "cmd/cairn-bench/load/process_usage.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::Status FillAndRestart(BenchTarget target, const TrialContext& context) {
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(context.directory + "/node"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(target, context.options, data.path()));
  LoadDriver driver("restart", target, servers->endpoints(), context.comparison);
  CAIRN_ASSIGN_OR_RETURN(Measurement filled, driver.Fill(OptionsOf(Load::kFillMany, context.options)));
  driver.Record(Load::kFillMany, std::move(filled));
  CAIRN_ASSIGN_OR_RETURN(const Clock::duration first_read, servers->Restart());
  Measurement restarted = MeasurementOf({&first_read, 1});
  for (const pid_t process : FindListeners(servers->endpoints())) {
    const std::optional<ProcessUsage> usage = UsageOf(process);
    if (!usage) continue;
    restarted.servers.push_back(
        {.process = process, .name = NameOf(process), .anonymous_bytes = usage->anonymous_bytes});
  }
  driver.Record(Load::kFirstRead, std::move(restarted));
  return absl::OkStatus();
}

}  // namespace

absl::Status RunRestartTrial(const TrialContext& context) {
  if (context.options.many_keys == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(FillAndRestart(BenchTarget::kCairnSingle, context));
  return FillAndRestart(BenchTarget::kEtcdSingle, context);
}

}  // namespace cairn::bench
