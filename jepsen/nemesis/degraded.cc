// Members that keep running, but lack CPU time or cannot sync.
#include <fmt/format.h>

#include <csignal>
#include <numeric>

#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

// Far below the election timeout, so that no election ends the leadership.
constexpr milliseconds kStoppedTime{70};
constexpr milliseconds kRunningTime{10};
// For a member to detect a symptom, or to recover from that of an earlier fault.
constexpr milliseconds kUntilHealthChanges{8000};

StepLog FollowHealth(TortureCluster& cluster) {
  StepLog log([](std::string_view line) -> std::string {
    if (line.contains("this member is no longer degraded")) return "recovered";
    return line.contains("this member is degraded") ? "degraded" : "";
  });
  for (std::size_t node = 0; node < cluster.size(); ++node) log.Follow(cluster.node(node).config().log);
  log.Skip();
  return log;
}

// `done` runs while the nodes are stopped, so that its duration gives them no time.
absl::Status StarveUntil(TortureCluster& cluster, const std::vector<std::size_t>& nodes,
                         const std::string& what, absl::FunctionRef<bool()> done) {
  return cluster.Await(what, kDisasterTimeout, [&] {
    for (const std::size_t node : nodes) cluster.node(node).Signal(SIGSTOP);
    const bool is_done = done();
    Pause(kStoppedTime);
    for (const std::size_t node : nodes) cluster.node(node).Signal(SIGCONT);
    Pause(kRunningTime);
    return is_done;
  });
}

}  // namespace

absl::StatusOr<FaultRecord> InjectStarvedMember(TortureCluster& cluster, Rng& rng) {
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUntilHealthChanges));
  const std::size_t victim = PickVictim(cluster, rng);
  const bool leads = !LeaderOtherThan(cluster, victim);
  StepLog health = FollowHealth(cluster);
  CAIRN_RETURN_IF_ERROR(
      StarveUntil(cluster, {victim}, fmt::format("n{} to be degraded, and another to lead", victim + 1),
                  [&] { return health.Find("degraded", victim) && LeaderOtherThan(cluster, victim); }));
  const Healer await_recovery = [&cluster, victim, health]() mutable {
    return cluster.Await(fmt::format("n{} to recover", victim + 1), kDisasterTimeout,
                         [&] { return health.Current(victim) == "recovered"; });
  };
  return FaultAt({victim}, leads ? "starved of CPU as the leader" : "starved of CPU", await_recovery);
}

absl::StatusOr<FaultRecord> InjectStarvedCluster(TortureCluster& cluster, Rng& /*rng*/) {
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUntilHealthChanges));
  std::vector<std::size_t> all(cluster.size());
  std::iota(all.begin(), all.end(), 0);
  StepLog health = FollowHealth(cluster);
  const auto end = std::chrono::steady_clock::now() + kUntilHealthChanges;
  CAIRN_RETURN_IF_ERROR(StarveUntil(cluster, all, "the end of the fault",
                                    [&] { return std::chrono::steady_clock::now() >= end; }));
  if (const std::optional<std::size_t> node = health.Find("degraded"))
    return absl::InternalError(fmt::format("n{} is degraded, although all are equally slow", *node + 1));
  return FaultAt(all, "starved of CPU");
}

// Unlike stalled-sync, it lasts until the member rejects requests, so that the history has such responses.
absl::StatusOr<FaultRecord> InjectHungDisk(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  cluster.node(victim).gate().Close();
  CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, victim));
  CAIRN_RETURN_IF_ERROR(
      cluster.Await(fmt::format("n{} to reject requests", victim + 1), kDisasterTimeout, [&] {
        Pause(milliseconds(100));
        const absl::Status read =
            cluster.client().maintenance().Health(victim, {.timeout = milliseconds(500)});
        return MessageOf(read).find("this member is stalled") != std::string_view::npos;
      }));
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(milliseconds(3000)));  // Longer than the workloads retry.
  return FaultAt({victim}, "cannot sync, and rejects requests", ThenOpenGates(cluster, {victim}));
}

// Whether the member stalls depends on the load, since its memtables take writes for a while.
absl::StatusOr<FaultRecord> InjectHungStore(TortureCluster& cluster, Rng& rng) {
  const std::size_t victim = PickVictim(cluster, rng);
  StepLog health = FollowHealth(cluster);
  cluster.node(victim).gate().Close("/data/store");
  cluster.client()
      .maintenance()
      .Defragment(victim, {.timeout = milliseconds(500)})
      .IgnoreError();  // Flushes.
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUntilHealthChanges));
  CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, victim));
  FaultRecord record = FaultAt({victim}, "cannot sync its store", ThenOpenGates(cluster, {victim}));
  record.outcome = health.Find("degraded", victim) ? "hung store reported" : "hung store not reported yet";
  return record;
}

}  // namespace cairn::jepsen
