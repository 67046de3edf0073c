// Membership changes: a member is removed, and rejoins with an empty data directory.
#include <fmt/format.h>

#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kChangeTimeout{20'000};

// Tries `change` after a random delay, so that it overlaps with later faults.
std::shared_ptr<Thread> TryLater(Rng& rng, std::function<absl::Status()> change) {
  const std::chrono::milliseconds delay(rng.Chance(1, 2) ? 0 : rng.Below(5000));
  return std::make_shared<Thread>("torture-members",
                                  [delay, change = std::move(change)](const std::stop_token& stop) {
                                    PollUntil(delay, [&] { return stop.stop_requested(); });
                                    while (!stop.stop_requested() && !change().ok()) {
                                      if (!Pause(std::chrono::milliseconds(100))) return;
                                    }
                                  });
}

}  // namespace

// Kills a member, wipes its data and replaces it.
absl::StatusOr<FaultRecord> InjectLostDisk(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  cluster.node(victim).Kill();
  CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(victim));
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t learner, cluster.AddLearner(victim));
  cluster.node(victim).set_may_exit(true);  // It gives up joining if it cannot reach the cluster.
  const auto promotion = TryLater(
      rng, [&cluster, learner] { return cluster.client().cluster().MemberPromote(learner).status(); });
  return FaultAt({victim}, "lost its disk, and joins as a new member", [=, &cluster]() -> absl::Status {
    promotion->Stop();
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    cluster.node(victim).set_may_exit(false);
    CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
    return cluster.Promote(learner);
  });
}

// Removes a running member. It exits when it learns of the removal, or is stopped at the end.
absl::StatusOr<FaultRecord> InjectChurn(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  cluster.node(victim).set_may_exit(true);
  const auto removal = TryLater(rng, [&cluster, victim] {
    const absl::StatusOr<std::uint64_t> id = cluster.MemberId(victim);
    return id.ok() ? cluster.client().cluster().MemberRemove(*id).status() : id.status();
  });
  return FaultAt({victim}, "removed from the cluster", [&cluster, victim, removal]() -> absl::Status {
    removal->Stop();
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(victim));
    ServerNode& node = cluster.node(victim);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Stop(kChangeTimeout);
    node.set_may_exit(false);
    return cluster.AddMember(victim);
  });
}

}  // namespace cairn::jepsen
