// A backup is restored for a drill, and runs with the cluster's flags. For a while it is the only leader that
// one member can reach, and with --self-managed that member is empty.
#include <fmt/format.h>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/operator/operator_fault.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// For the drill to contact the member, and for that to ask for admission.
constexpr std::chrono::milliseconds kUntilDrillAdmits{6000};

class RestoredBackup final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    ExpectServiceWithout({});
    CAIRN_ASSIGN_OR_RETURN(const Outsider drill, StartDrill(cluster, PickOther(cluster, victim, rng)));
    CAIRN_RETURN_IF_ERROR(
        observer().Await("a write to the drill", [&] { return PutOutsiderKey(drill).ok(); }));

    ExpectNoService();
    cluster.KillAll();
    if (cluster.options().self_managed) CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(kUntilDrillAdmits));
    CAIRN_RETURN_IF_ERROR(CheckDrillIsAlone(cluster, drill));

    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    ExpectServiceWithout({victim});
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence(CrashAtSteps(victim, rng)));
    CAIRN_RETURN_IF_ERROR(CheckDrillIsAlone(cluster, drill));
    return FaultAt({victim}, "restarted beside a restored backup");
  }

  static absl::StatusOr<Outsider> StartDrill(TortureCluster& cluster, std::size_t source) {
    absl::StatusOr<SavedSnapshot> backup;
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] {
      backup = SaveSnapshot(cluster, source);
      return backup.status();
    }));
    CAIRN_ASSIGN_OR_RETURN(Outsider drill, MakeOutsider(cluster, source, "drill", "drill"));
    const std::string url = drill.node->config().peer_url();
    const std::vector<std::string> restore = {"snapshot",
                                              "restore",
                                              backup->path,
                                              "--data-dir=" + drill.node->data(),
                                              "--name=drill",
                                              "--initial-cluster=drill=" + url,
                                              "--initial-advertise-peer-urls=" + url,
                                              "--initial-cluster-token=drill"};
    CAIRN_RETURN_IF_ERROR(Cairnctl(cluster).Run(restore).status());
    CAIRN_RETURN_IF_ERROR(drill.node->Start());
    return drill;
  }

  static absl::Status CheckDrillIsAlone(TortureCluster& cluster, const Outsider& drill) {
    absl::StatusOr<kv::client::pb::MemberListResponse> list;
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] {
      list = drill.client->cluster().MemberList();
      return Annotate(list.status(), "the drill does not serve");
    }));
    if (list->members_size() == 1) return absl::OkStatus();
    return absl::DataLossError("the drill has admitted a member: " + list->ShortDebugString());
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorRestore() { return std::make_unique<RestoredBackup>(); }

}  // namespace cairn::jepsen
