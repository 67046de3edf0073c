#include <fmt/format.h>

#include <numeric>
#include <utility>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/operator_fault.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// Copies of one member's volume, or of all, start at other addresses while the members run.

class ClonedVolume final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    std::vector<std::size_t> originals(cluster.size());
    std::iota(originals.begin(), originals.end(), 0);
    if (rng.Chance(2, 3)) originals = {PickVictim(cluster, rng)};
    const bool renames = rng.Chance(1, 3);
    CAIRN_ASSIGN_OR_RETURN(const std::vector<Outsider> copies, MakeCopies(cluster, originals, renames));
    ExpectServiceWithout({});
    CAIRN_RETURN_IF_ERROR(StartRejected(copies));
    CAIRN_RETURN_IF_ERROR(AwaitCopyFinding(cluster, originals.front()));

    // The members keep the evidence, so a copy does not take over while its original restarts.
    ExpectServiceWithout({originals.front()});
    cluster.node(originals.front()).Kill();
    CAIRN_RETURN_IF_ERROR(CheckStayRejected(copies));
    copies.front().node->Kill();
    CAIRN_RETURN_IF_ERROR(StartRejected({&copies.front(), 1}));
    CAIRN_RETURN_IF_ERROR(cluster.Start(originals.front()));
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence());
    return FaultAt(originals,
                   renames ? "copied, and started under another name" : "copied, and started twice");
  }

  // The copies list only each other in --initial-cluster.
  static absl::StatusOr<std::vector<Outsider>> MakeCopies(TortureCluster& cluster,
                                                          const std::vector<std::size_t>& originals,
                                                          bool renames) {
    std::vector<Outsider> copies;
    std::vector<std::string> members;
    for (const std::size_t node : originals) {
      const std::string& original = cluster.node(node).config().name;
      const std::string label = "copy-of-" + original;
      CAIRN_ASSIGN_OR_RETURN(Outsider copy, MakeOutsider(cluster, node, renames ? label : original, label));
      CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, node));
      CAIRN_RETURN_IF_ERROR(MoveVolumeCopy(cluster.node(node), *copy.node));
      if (renames) copy.node->program().flags.emplace_back("--initial-cluster-token=staging");
      members.push_back(fmt::format("{}={}", copy.node->config().name, copy.node->config().peer_url()));
      copies.push_back(std::move(copy));
    }
    for (const Outsider& copy : copies) copy.node->SetMembership({.initial_cluster = JoinText(members, ",")});
    return copies;
  }

  absl::Status AwaitCopyFinding(TortureCluster& cluster, std::size_t node) {
    return cluster.Retry([&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const bool has_finding, DoctorFindsCopy(node));
      if (has_finding) return absl::OkStatus();
      return absl::InternalError(fmt::format("doctor does not find the copy of n{}", node + 1));
    });
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorCopy() { return std::make_unique<ClonedVolume>(); }

namespace {

// A backup is restored for a drill, and runs with the cluster's flags. For a while it is the only leader that
// one member can reach, and with --self-managed that member is empty.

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
    const auto save = [&] { return SaveSnapshot(cluster, source); };
    CAIRN_ASSIGN_OR_RETURN(const SavedSnapshot backup, cluster.RetryForValue(save));
    CAIRN_ASSIGN_OR_RETURN(Outsider drill, MakeOutsider(cluster, source, "drill", "drill"));
    const std::string url = drill.node->config().peer_url();
    const std::vector<std::string> restore = {"snapshot",
                                              "restore",
                                              backup.path,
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
    const auto list = cluster.RetryForValue([&] { return drill.client->cluster().MemberList(); });
    CAIRN_RETURN_IF_ERROR(Annotate(list.status(), "the drill does not serve"));
    if (list->members_size() == 1) return absl::OkStatus();
    return absl::DataLossError("the drill has admitted a member: " + list->ShortDebugString());
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorRestore() { return std::make_unique<RestoredBackup>(); }

}  // namespace cairn::jepsen
