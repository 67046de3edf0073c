#include <array>
#include <utility>

#include "cmd/cairn-bench/compare/bench_target.h"
#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::StatusOr<Measurement> MeasureNewCluster(ComparedLoad load, const TrialContext& context) {
  CompareOptions options = context.options;
  options.secure = load == ComparedLoad::kPutSecure;
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(BenchTarget::kCairn, options, context.directory));
  LoadOptions puts = OptionsOf(load, options);
  if (options.secure) {
    puts.user = kLoadUser;
    puts.password = kLoadPassword;
  }
  return LoadDriver("TLS and auth", BenchTarget::kCairn, servers->endpoints(), context.comparison)
      .Run(NameOf(load), std::move(puts));
}

}  // namespace

absl::Status RunSecureTrial(const TrialContext& context) {
  if (context.options.secure) return absl::OkStatus();  // Every load logs in.
  std::array order = {ComparedLoad::kPutSecure, ComparedLoad::kPutPlain};
  for (int round = 0; round < context.options.secure_rounds; ++round) {
    CAIRN_ASSIGN_OR_RETURN(Measurement first, MeasureNewCluster(order[0], context));
    CAIRN_ASSIGN_OR_RETURN(Measurement second, MeasureNewCluster(order[1], context));
    context.comparison.measurements[{BenchTarget::kCairn, order[0]}].push_back(std::move(first));
    context.comparison.measurements[{BenchTarget::kCairn, order[1]}].push_back(std::move(second));
    std::swap(order[0], order[1]);
  }
  return absl::OkStatus();
}

absl::StatusOr<Measurement> MeasureOverTls(BenchTarget target, ComparedLoad kind, LoadOptions load,
                                           const TrialContext& context) {
  CompareOptions options = context.options;
  options.tls = true;
  options.secure = false;  // Kubernetes has a client certificate, but no user.
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(target, options, context.directory));
  return LoadDriver("mutual TLS", target, servers->endpoints(), context.comparison)
      .Run(NameOf(kind), std::move(load));
}

absl::Status CompareOverTls(ComparedLoad kind, const LoadOptions& load, int rounds,
                            const TrialContext& context) {
  std::array order = {BenchTarget::kCairn, BenchTarget::kEtcd};
  for (int round = 0; round < rounds; ++round) {
    // Both or neither: ratios are taken within a round.
    CAIRN_ASSIGN_OR_RETURN(Measurement first, MeasureOverTls(order[0], kind, load, context));
    CAIRN_ASSIGN_OR_RETURN(Measurement second, MeasureOverTls(order[1], kind, load, context));
    context.comparison.measurements[{order[0], kind}].push_back(std::move(first));
    context.comparison.measurements[{order[1], kind}].push_back(std::move(second));
    std::swap(order[0], order[1]);
  }
  return absl::OkStatus();
}

absl::Status RunLowRateTrial(const TrialContext& context) {
  LoadOptions load = OptionsOf(ComparedLoad::kPutLowRate, context.options);
  load.warm_up *= 2;  // A new member first prepares its log's files.
  return CompareOverTls(ComparedLoad::kPutLowRate, load, context.options.low_rate_rounds, context);
}

}  // namespace cairn::bench
