// Raises NOSPACE and restarts a member. The alarm must persist, or the member would apply puts that the
// others reject.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

class AlarmNemesis final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    CAIRN_RETURN_IF_ERROR(Send(cluster, pb::AlarmRequest::ACTIVATE).status());
    // A graceful stop flushes the store, so the alarm is not replayed from the log.
    if (cluster.node(node_).running()) cluster.node(node_).Stop(std::chrono::seconds(20));
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse active, Send(cluster, pb::AlarmRequest::GET));
    if (!active.alarms().empty()) return FaultAt({node_}, "restarted under NOSPACE");
    End(cluster).IgnoreError();
    return absl::DataLossError(fmt::format("n{} lost the NOSPACE alarm in a restart", node_ + 1));
  }

  absl::Status End(TortureCluster& cluster) override {
    return Send(cluster, pb::AlarmRequest::DEACTIVATE).status();
  }

 private:
  absl::StatusOr<pb::AlarmResponse> Send(TortureCluster& cluster,
                                         pb::AlarmRequest::AlarmAction action) const {
    absl::StatusOr<pb::AlarmResponse> response;
    const auto attempt = [&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const std::uint64_t member, cluster.MemberId(node_));
      pb::AlarmRequest request;
      request.set_action(action);
      request.set_memberid(member);
      request.set_alarm(pb::NOSPACE);
      response = cluster.client().caller().Call(kv::client::CallKind::kWrite, {}, node_, request,
                                                &pb::Maintenance::Stub::Alarm);
      return response.status();
    };
    CAIRN_RETURN_IF_ERROR(cluster.Retry(attempt));
    return response;
  }

  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeAlarm() { return std::make_unique<AlarmNemesis>(); }

}  // namespace cairn::jepsen
