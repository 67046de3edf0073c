// A further process, on ports of its own, asks to join and must not be admitted.
#include <fmt/format.h>

#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/membership_observer.h"
#include "tests/jepsen/scripted/outsider.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// A member can be replaced from another address after 10 s of silence.
constexpr std::chrono::milliseconds kUntilDisplaced{12'000};

// An empty server that asks a neighbour of `like` for admission. It is not started.
absl::StatusOr<Outsider> MakeApplicant(TortureCluster& cluster, std::size_t like, const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(Outsider outsider, MakeOutsider(cluster, like, name, "outsider"));
  const NodeConfig& contact = cluster.node((like + 1) % cluster.size()).config();
  outsider.node->SetMembership(
      {.initial_cluster = fmt::format("{}={}", contact.name, contact.peer_url()), .joins = true});
  return outsider;
}

// Starts it. The logged reason shows that it was rejected by the rule under test.
absl::Status AwaitRejection(MembershipObserver& observer, ServerNode& outsider, std::string_view reason) {
  ServerLog log(outsider.config().log);
  log.NewLines();
  CAIRN_RETURN_IF_ERROR(outsider.Start());
  return observer.Await(fmt::format("\"{}\" in outsider.log", reason), [&] { return log.HasNew(reason); });
}

}  // namespace

absl::StatusOr<FaultRecord> InjectManagedDuplicate(TortureCluster& cluster, Rng& rng) {
  MembershipObserver observer(cluster);
  CAIRN_RETURN_IF_ERROR(observer.Start());
  const std::size_t node = PickVictim(cluster, rng);
  CAIRN_ASSIGN_OR_RETURN(const Outsider outsider,
                         MakeApplicant(cluster, node, cluster.node(node).config().name));
  CAIRN_RETURN_IF_ERROR(AwaitRejection(observer, *outsider.node, "may still be running"));
  CAIRN_RETURN_IF_ERROR(observer.ObserveFor(kUntilDisplaced));
  // A new leader has not heard from anybody yet.
  if (const auto leader = cluster.FindLeader(std::chrono::seconds(1)); leader.ok())
    TransferLeadership(cluster, *leader, PickOther(cluster, *leader, rng), std::chrono::seconds(1));
  CAIRN_RETURN_IF_ERROR(observer.ObserveFor(std::chrono::seconds(2)));
  CAIRN_RETURN_IF_ERROR(observer.AwaitConvergence());
  if (const std::optional<ExitStatus> end = outsider.node->PollExit())
    return absl::InternalError("the second process had to wait, and " + end->description());
  return FaultAt({node}, "shared its name with a second process");
}

absl::StatusOr<FaultRecord> InjectManagedSecret(TortureCluster& cluster, Rng& rng) {
  MembershipObserver observer(cluster);
  CAIRN_RETURN_IF_ERROR(observer.Start());
  CAIRN_ASSIGN_OR_RETURN(const Outsider outsider,
                         MakeApplicant(cluster, rng.Below(cluster.size()), "outsider"));
  std::vector<std::string>& flags = outsider.node->program().flags;
  std::erase_if(flags, [](const std::string& flag) { return flag.starts_with("--join-secret-file"); });
  CAIRN_ASSIGN_OR_RETURN(flags.emplace_back(), WriteJoinSecret(cluster.options().directory, "wrong-secret"));
  CAIRN_RETURN_IF_ERROR(observer.Resize(cluster.size() + 1));  // Only the secret keeps it out.
  CAIRN_RETURN_IF_ERROR(AwaitRejection(observer, *outsider.node, "differs from the leader"));
  std::optional<ExitStatus> end;
  CAIRN_RETURN_IF_ERROR(observer.Await("the outsider's exit", [&] {
    end = outsider.node->PollExit();
    return end.has_value();
  }));
  if (!end->ExitedWith(1))
    return absl::InternalError("the process with a wrong secret " + end->description());
  CAIRN_RETURN_IF_ERROR(observer.Resize(cluster.size()));
  return FaultAt({}, "a process with a wrong secret was rejected");
}

}  // namespace cairn::jepsen
