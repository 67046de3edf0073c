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
    if (line.find("this member is no longer degraded") != std::string_view::npos) return "recovered";
    return line.find("this member is degraded") != std::string_view::npos ? "degraded" : "";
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

class StarvedMember final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUntilHealthChanges));
    node_ = PickVictim(cluster, rng);
    const bool leads = !AnotherLeads(cluster);
    health_ = FollowHealth(cluster);
    CAIRN_RETURN_IF_ERROR(
        StarveUntil(cluster, {node_}, fmt::format("n{} to be degraded, and another to lead", node_ + 1),
                    [&] { return health_.Find("degraded", node_) && AnotherLeads(cluster); }));
    return FaultAt({node_}, leads ? "starved of CPU as the leader" : "starved of CPU");
  }

  absl::Status End(TortureCluster& cluster) override {
    return cluster.Await(fmt::format("n{} to recover", node_ + 1), kDisasterTimeout,
                         [&] { return health_.Current(node_) == "recovered"; });
  }

 private:
  bool AnotherLeads(TortureCluster& cluster) const {
    for (std::size_t other = 0; other < cluster.size(); ++other) {
      if (other == node_) continue;
      if (const auto status = cluster.StatusOf(other); status.ok() && IsLeader(*status)) return true;
    }
    return false;
  }

  std::size_t node_ = 0;
  StepLog health_;
};

class StarvedCluster final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& /*rng*/) override {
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

  absl::Status End(TortureCluster& /*cluster*/) override { return absl::OkStatus(); }
};

// Unlike stalled-sync, it lasts until the member rejects requests, so that the history has such responses.
class HungDisk final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).gate().Close();
    CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, node_));
    CAIRN_RETURN_IF_ERROR(
        cluster.Await(fmt::format("n{} to reject requests", node_ + 1), kDisasterTimeout, [&] {
          Pause(milliseconds(100));
          const absl::Status read =
              cluster.client().maintenance().Health(node_, {.timeout = milliseconds(500)});
          return MessageOf(read).find("this member is stalled") != std::string_view::npos;
        }));
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(milliseconds(3000)));  // Longer than the workloads retry.
    return FaultAt({node_}, "cannot sync, and rejects requests");
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.node(node_).gate().Open();
    return absl::OkStatus();
  }

 private:
  std::size_t node_ = 0;
};

// Whether the member stalls depends on the load, since its memtables take writes for a while.
class HungStore final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    StepLog health = FollowHealth(cluster);
    cluster.node(node_).gate().Close("/data/store");
    cluster.client()
        .maintenance()
        .Defragment(node_, {.timeout = milliseconds(500)})
        .IgnoreError();  // Flushes.
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(kUntilHealthChanges));
    CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, node_));
    degraded_ = health.Find("degraded", node_).has_value();
    return FaultAt({node_}, "cannot sync its store");
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.node(node_).gate().Open();
    return absl::OkStatus();
  }

  std::string outcome() const override {
    return degraded_ ? "hung store reported" : "hung store not reported yet";
  }

 private:
  std::size_t node_ = 0;
  bool degraded_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeStarvedMember() { return std::make_unique<StarvedMember>(); }
std::unique_ptr<Nemesis> MakeStarvedCluster() { return std::make_unique<StarvedCluster>(); }
std::unique_ptr<Nemesis> MakeHungDisk() { return std::make_unique<HungDisk>(); }
std::unique_ptr<Nemesis> MakeHungStore() { return std::make_unique<HungStore>(); }

}  // namespace cairn::jepsen
