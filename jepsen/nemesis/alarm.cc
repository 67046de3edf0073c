// Raises NOSPACE and restarts a member. The alarm must persist, or the member would apply puts that the
// others reject.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

absl::StatusOr<pb::AlarmResponse> SendAlarm(TortureCluster& cluster, std::size_t node,
                                            pb::AlarmRequest::AlarmAction action) {
  return cluster.RetryForValue([&]() -> absl::StatusOr<pb::AlarmResponse> {
    CAIRN_ASSIGN_OR_RETURN(const std::uint64_t member, cluster.MemberId(node));
    pb::AlarmRequest request;
    request.set_action(action);
    request.set_memberid(member);
    request.set_alarm(pb::NOSPACE);
    return cluster.client().caller().Call(kv::client::CallKind::kWrite, {}, node, request,
                                          &pb::Maintenance::Stub::Alarm);
  });
}

}  // namespace

absl::StatusOr<FaultRecord> InjectAlarm(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  CAIRN_RETURN_IF_ERROR(SendAlarm(cluster, victim, pb::AlarmRequest::ACTIVATE).status());
  // A graceful stop flushes the store, so the alarm is not replayed from the log.
  if (cluster.node(victim).running()) cluster.node(victim).Stop(std::chrono::seconds(20));
  CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
  CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse active, SendAlarm(cluster, victim, pb::AlarmRequest::GET));
  const auto disarm = [&cluster, victim]() -> absl::Status {
    return SendAlarm(cluster, victim, pb::AlarmRequest::DEACTIVATE).status();
  };
  if (!active.alarms().empty()) return FaultAt({victim}, "restarted under NOSPACE", disarm);
  disarm().IgnoreError();
  return absl::DataLossError(fmt::format("n{} lost the NOSPACE alarm in a restart", victim + 1));
}

}  // namespace cairn::jepsen
