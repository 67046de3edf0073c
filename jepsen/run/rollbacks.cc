#include "jepsen/run/rollbacks.h"

namespace cairn::jepsen {

void RecordRollbacks(TortureCluster& cluster, Recorder& recorder) {
  // An external endpoint may crash unnoticed, or be a load balancer.
  RollbackLog external;
  external.LostData({}, std::chrono::steady_clock::now());
  for (std::uint32_t node = 0; node < cluster.size(); ++node) {
    const RollbackLog& log = cluster.servers() == 0 ? external : cluster.node(node).rollback_log();
    for (const RollbackLog::Rollback& rollback : log.rollbacks()) {
      recorder.Write({.process = recorder.NewProcess(),
                      .f = "rollback",
                      .start = recorder.At(rollback.start),
                      .end = recorder.At(rollback.end),
                      .outcome = CallOutcome::kOk,
                      .node = node + 1,
                      .fields = {{"since", recorder.At(rollback.since)}}});
    }
  }
}

}  // namespace cairn::jepsen
