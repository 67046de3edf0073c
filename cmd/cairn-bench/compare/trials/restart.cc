#include <fmt/format.h>

#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "cmd/cairn-bench/load/process_usage.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// Times the first page of a list of half of the keys, whose response has to count them all.
absl::StatusOr<Clock::duration> TimeFirstPage(const Servers& servers, const LoadOptions& filled) {
  const std::int64_t keys = filled.key_space / 2;
  kv::client::Client client(servers.endpoints());
  kv::client::CallOptions call;
  call.timeout = std::chrono::minutes(1);
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(filled.key_size, '0'));
  CAIRN_RETURN_IF_ERROR(client.kv().Get(request, call).status());  // Connects.
  request.set_range_end(fmt::format("{:0{}}", keys, filled.key_size));
  request.set_limit(500);
  const Clock::time_point began = Clock::now();
  CAIRN_ASSIGN_OR_RETURN(const auto page, client.kv().Get(request, call));
  if (page.count() == keys) return Clock::now() - began;
  return absl::InternalError(fmt::format("a list counted {} keys instead of {}", page.count(), keys));
}

absl::Status FillAndRestart(BenchTarget target, const TrialContext& context) {
  CompareOptions defaults = context.options;
  defaults.tuned = false;  // Memory is measured.
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(target, defaults, context.directory));
  LoadDriver driver("restart", target, servers->endpoints(), context.comparison);
  CAIRN_ASSIGN_OR_RETURN(Measurement filled,
                         driver.Fill(OptionsOf(ComparedLoad::kFillMany, context.options)));
  driver.Record(ComparedLoad::kFillMany, std::move(filled));
  CAIRN_ASSIGN_OR_RETURN(const Clock::duration first_read, servers->Restart());
  Measurement restarted = MeasurementOf({&first_read, 1});
  for (const pid_t process : FindListeners(servers->endpoints())) {
    const std::optional<ProcessUsage> usage = UsageOf(process);
    if (!usage) continue;
    restarted.servers.push_back(
        {.process = process, .name = NameOf(process), .anonymous_bytes = usage->anonymous_bytes});
  }
  driver.Record(ComparedLoad::kFirstRead, std::move(restarted));
  CAIRN_ASSIGN_OR_RETURN(const Clock::duration first_page,
                         TimeFirstPage(*servers, OptionsOf(ComparedLoad::kFillMany, context.options)));
  driver.Record(ComparedLoad::kFirstPage, MeasurementOf({&first_page, 1}));
  return absl::OkStatus();
}

}  // namespace

absl::Status RunRestartTrial(const TrialContext& context) {
  if (context.options.many_keys == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(FillAndRestart(BenchTarget::kCairnSingle, context));
  return FillAndRestart(BenchTarget::kEtcdSingle, context);
}

}  // namespace cairn::bench
