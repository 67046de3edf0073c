#include <unistd.h>

#include <array>
#include <utility>

#include "cmd/cairn-bench/compare/folder.h"
#include "cmd/cairn-bench/compare/meter.h"
#include "cmd/cairn-bench/compare/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::StatusOr<Measurement> MeasureKubernetes(Contender contender, const TrialGround& ground) {
  CompareOptions options = ground.options;
  options.tls = true;
  options.secure = false;  // Kubernetes has a client certificate, but no user.
  sync();
  CAIRN_ASSIGN_OR_RETURN(const Folder data, Folder::Make(ground.directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(contender, options, data.path()));
  LoadOptions load = OptionsOf(Load::kKubernetes, options);
  load.compact_every = options.duration;
  load.duration *= 4;  // Long enough for several compactions, and for leases to expire.
  return Meter("Kubernetes", contender, servers->endpoints(), ground.comparison)
      .Try(NameOf(Load::kKubernetes), std::move(load));
}

}  // namespace

absl::Status TryKubernetes(const TrialGround& ground) {
  std::array order = {Contender::kCairn, Contender::kEtcd};
  for (int round = 0; round < ground.options.kubernetes_rounds; ++round) {
    // Both or neither: ratios are taken within a round.
    CAIRN_ASSIGN_OR_RETURN(Measurement first, MeasureKubernetes(order[0], ground));
    CAIRN_ASSIGN_OR_RETURN(Measurement second, MeasureKubernetes(order[1], ground));
    ground.comparison.measurements[{order[0], Load::kKubernetes}].push_back(std::move(first));
    ground.comparison.measurements[{order[1], Load::kKubernetes}].push_back(std::move(second));
    std::swap(order[0], order[1]);
  }
  return absl::OkStatus();
}

}  // namespace cairn::bench
