#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/operator_fault.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// An operator removes or replaces a member that keeps running, and that may be replacing itself.

namespace pb = kv::client::pb;

// For a removed member to notice that, and to ask for admission.
constexpr std::chrono::milliseconds kUntilRemovedAsks{4000};
// An empty member is admitted after 1 s, so a command may precede, interrupt or follow its replacement.
constexpr std::uint64_t kMaxCommandDelayMs = 2000;

class RemovalByCommand final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    const bool is_empty = rng.Chance(1, 2);
    observer().Release(victim);
    supervisor().Supervise(victim);
    ExpectServiceWithout({victim});
    if (is_empty) {
      CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
      CAIRN_RETURN_IF_ERROR(observer().ObserveFor(std::chrono::milliseconds(rng.Below(kMaxCommandDelayMs))));
    }
    CAIRN_RETURN_IF_ERROR(RemoveWithSuccessor(cluster, victim));
    observer().rules().NoteRemoval(victim);
    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(kUntilRemovedAsks));

    // The removal must not depend on the member's files, or on the leader's memory.
    cluster.KillAll();
    if (rng.Chance(1, 2)) CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    CAIRN_RETURN_IF_ERROR(observer().AwaitSample());
    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(kUntilRemovedAsks));

    observer().rules().Unbar(victim);
    CAIRN_RETURN_IF_ERROR(AddAgain(cluster, victim));
    CrashAtSteps(victim, rng);
    return FaultAt({victim}, is_empty ? "lost its volume, and was removed" : "was removed while it ran");
  }

  static absl::Status RemoveWithSuccessor(TortureCluster& cluster, std::size_t node) {
    return cluster.Retry([&]() -> absl::Status {
      const absl::StatusOr<std::uint64_t> id = cluster.MemberId(node);
      if (!id.ok()) return absl::IsNotFound(id.status()) ? absl::OkStatus() : id.status();
      CAIRN_RETURN_IF_ERROR(cluster.client().cluster().MemberRemove(*id).status());
      return absl::InternalError(fmt::format("n{} returns after each removal", node + 1));
    });
  }

  static absl::Status AddAgain(TortureCluster& cluster, std::size_t node) {
    if (!cluster.options().self_managed) {
      cluster.node(node).Kill();
      return cluster.AddMember(node);
    }
    return cluster.Retry([&] {
      const absl::StatusOr<std::uint64_t> id = cluster.MemberId(node);
      if (!absl::IsNotFound(id.status())) return id.status();
      return cluster.client()
          .cluster()
          .MemberAdd({cluster.node(node).config().peer_url()}, kv::client::MemberKind::kVoter)
          .status();
    });
  }
};

class ReplacementByCommand final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t victim = PickVictim(cluster, rng);
    absl::StatusOr<std::uint64_t> old_member;
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] { return (old_member = cluster.MemberId(victim)).status(); }));
    CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    supervisor().Supervise(victim);
    ExpectServiceWithout({victim});
    CAIRN_RETURN_IF_ERROR(observer().ObserveFor(std::chrono::milliseconds(rng.Below(kMaxCommandDelayMs))));
    absl::Status step;
    const auto is_replaced = [&] {
      step = TakeNextStep(cluster, victim, *old_member);
      if (!step.ok()) Pause(std::chrono::milliseconds(20));
      return !observer().KeepsId(victim);
    };
    StepCrashes* const crashes = CrashAtSteps(victim, rng);
    if (const absl::Status status = observer().Await("the replacement", is_replaced, crashes); !status.ok())
      return Annotate(status, fmt::format("last command: {}", step.ok() ? "OK" : MessageOf(step)));
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence(crashes));
    // The operator has removed the old member, not its address.
    if (cluster.options().self_managed) CAIRN_RETURN_IF_ERROR(LoseVolume(victim));
    return FaultAt({victim}, "lost its volume, and was replaced by commands");
  }

  // As `cairnctl member replace` does for an unchanged peer URL.
  static absl::Status TakeNextStep(TortureCluster& cluster, std::size_t node, std::uint64_t old_member) {
    kv::client::Cluster& commands = cluster.client().cluster();
    const NodeConfig& config = cluster.node(node).config();
    CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse list, commands.MemberList());
    if (std::ranges::count(list.members(), old_member, &pb::Member::id) == 0) return absl::OkStatus();
    const auto at_url = std::ranges::find_if(list.members(), [&](const pb::Member& member) {
      return std::ranges::count(member.peerurls(), config.peer_url()) > 0;
    });
    if (at_url == list.members().end())
      return commands.MemberAdd({config.peer_url()}, kv::client::MemberKind::kLearner).status();
    if (at_url->id() == old_member)
      return commands.MemberUpdate(old_member, {config.url(config.hidden_port)}).status();
    return commands.MemberReplace(old_member, at_url->id()).status();
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorRemove() { return std::make_unique<RemovalByCommand>(); }
std::unique_ptr<Nemesis> MakeOperatorReplace() { return std::make_unique<ReplacementByCommand>(); }

namespace {

// All members but one lose their volumes. The survivor recovers with --force-new-cluster, and still has that
// flag when it restarts: while the others join, and after that.

class ForcedRestart final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t survivor = rng.Below(cluster.size());
    CAIRN_RETURN_IF_ERROR(HideAll(cluster));  // So the survivor has all that a client has seen.
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (node != survivor) CAIRN_RETURN_IF_ERROR(LoseVolume(node));
    }
    observer().KeepOnly(survivor);
    CAIRN_RETURN_IF_ERROR(SetFirstRevision(StartAsNewCluster(cluster, survivor)));
    CAIRN_RETURN_IF_ERROR(AdoptClusterId(survivor));

    std::vector<std::string>& flags = cluster.node(survivor).program().flags;
    flags.emplace_back("--force-new-cluster");
    const absl::Cleanup remove_flag = [&flags] { flags.pop_back(); };
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (node == survivor) continue;
      CAIRN_RETURN_IF_ERROR(cluster.options().self_managed ? cluster.Start(node) : cluster.AddMember(node));
    }
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence(CrashAtSteps(PickOther(cluster, survivor, rng), rng)));
    ExpectServiceWithout({survivor});
    cluster.node(survivor).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.Start(survivor));
    return FaultAt({survivor}, "forced a new cluster, and restarted with that flag");
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorForce() { return std::make_unique<ForcedRestart>(); }

}  // namespace cairn::jepsen
