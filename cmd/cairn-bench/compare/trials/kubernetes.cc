#include <unistd.h>

#include <array>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::StatusOr<Measurement> MeasureKubernetes(BenchTarget target, const TrialContext& context) {
  CompareOptions options = context.options;
  options.tls = true;
  options.secure = false;  // Kubernetes has a client certificate, but no user.
  sync();
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(context.directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers, StartServers(target, options, data.path()));
  LoadOptions load = OptionsOf(Load::kKubernetes, options);
  load.compact_every = options.duration;
  load.duration *= 4;  // Long enough for several compactions, and for leases to expire.
  return LoadDriver("Kubernetes", target, servers->endpoints(), context.comparison)
      .Run(NameOf(Load::kKubernetes), std::move(load));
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

}  // namespace cairn::bench
