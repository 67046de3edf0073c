#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/server_log.h"
#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// A fault that destroys a majority for good. End() recovers as the runbook says: with --force-new-cluster on
// a survivor, or by restoring its snapshot.
//
// The manual allows both to lose what the survivor lacks. Begin() arranges that it lacks nothing that a
// client has seen, so the checkers need to excuse no loss.
class LostMajority : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) final;
  absl::Status End(TortureCluster& cluster) final;
  std::string outcome() const final {
    return restores_ ? "survivor's snapshot restored" : "new cluster forced";
  }

 private:
  // Runs first, in a healthy cluster.
  virtual absl::Status Prepare(TortureCluster& /*cluster*/, const Casualties& /*casualties*/, Rng& /*rng*/) {
    return absl::OkStatus();
  }
  // Injects the fault and checks the reaction. Some of the lost members may be down already.
  virtual absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                             Rng& rng) = 0;

  absl::Status PrepareSurvivorLogs(TortureCluster& cluster) const;
  absl::Status ForceNewCluster(TortureCluster& cluster);
  absl::Status Restore(TortureCluster& cluster);

  Casualties casualties_;
  bool restores_ = false;
  std::string snapshot_;  // Its path.
  std::string token_;     // Of the restored cluster.
};

absl::StatusOr<FaultRecord> LostMajority::Begin(TortureCluster& cluster, Rng& rng) {
  casualties_ = DrawCasualties(cluster, rng);
  restores_ = rng.Chance(1, 2);
  token_ = fmt::format("restored-{:x}", rng.Next());
  CAIRN_RETURN_IF_ERROR(Prepare(cluster, casualties_, rng));
  // A snapshot has only what its member has applied, while a forced start applies the whole log.
  CAIRN_RETURN_IF_ERROR(restores_ ? HideAll(cluster) : PrepareSurvivorLogs(cluster));
  CAIRN_ASSIGN_OR_RETURN(FaultRecord record, Inject(cluster, casualties_, rng));
  CAIRN_ASSIGN_OR_RETURN(record.snapshots, SnapshotSurvivors(cluster, casualties_));
  snapshot_ = record.snapshots.front().path;
  return record;
}

// Leaves a bare majority running, so that every commit needs the log of each survivor. The load continues.
absl::Status LostMajority::PrepareSurvivorLogs(TortureCluster& cluster) const {
  for (std::size_t i = 0; i < casualties_.survivors.size(); ++i) cluster.node(casualties_.lost[i]).Kill();
  return AwaitWrite(cluster, casualties_.survivors.front());
}

absl::Status LostMajority::End(TortureCluster& cluster) {
  CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
  return restores_ ? Restore(cluster) : ForceNewCluster(cluster);
}

absl::Status LostMajority::ForceNewCluster(TortureCluster& cluster) {
  const std::size_t survivor = casualties_.survivors.front();
  CAIRN_RETURN_IF_ERROR(SetFirstRevision(StartAsNewCluster(cluster, survivor)));
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node != survivor) CAIRN_RETURN_IF_ERROR(cluster.AddMember(node));
  }
  return absl::OkStatus();
}

absl::Status LostMajority::Restore(TortureCluster& cluster) {
  CAIRN_RETURN_IF_ERROR(RestoreCluster(cluster, {snapshot_, "--initial-cluster-token=" + token_}));
  return SetFirstRevision(RevisionAt(cluster, 0));
}

// A majority restarts without its data. On empty disks it has the flags of its first start.

namespace pb = kv::client::pb;

constexpr char kSecondHistoryKey[] = "cairn-torture/second-history";
// An empty member waits 3 s for its peers, and then needs an election.
constexpr std::chrono::seconds kUntilFounded{6};

// The members are hidden, so that no workload writes to a cluster that they found.
absl::Status StartEmpty(TortureCluster& cluster, const std::vector<std::size_t>& nodes) {
  for (const std::size_t node : nodes) {
    CAIRN_RETURN_IF_ERROR(cluster.node(node).Wipe());
    cluster.node(node).SetMembership({.initial_cluster = cluster.initial_cluster()});
    cluster.node(node).set_hidden(true);
  }
  for (const std::size_t node : nodes) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
  return absl::OkStatus();
}

// A serializable read of kSecondHistoryKey.
absl::StatusOr<pb::RangeResponse> ReadMarker(TortureCluster& cluster, std::size_t node) {
  pb::RangeRequest request;
  request.set_key(kSecondHistoryKey);
  request.set_serializable(true);
  return cluster.client_for(node).kv().GetAt(
      node, request, {.timeout = std::chrono::seconds(1), .dial_timeout = std::chrono::milliseconds(200)});
}

// The survivors are reachable, so the empty members must refuse to serve.
class LostDisks final : public LostMajority {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                     Rng& /*rng*/) override {
    cluster.Kill(casualties.lost);
    std::vector<ServerLog> logs = cluster.FollowLogs();
    CAIRN_RETURN_IF_ERROR(StartEmpty(cluster, casualties.lost));
    std::vector<std::size_t> silent = casualties.lost;
    const auto start = std::chrono::steady_clock::now();
    absl::Status status;
    const bool decided = PollUntil(kDisasterTimeout, [&] {
      for (const std::size_t node : casualties.lost) status.Update(CheckRefuses(cluster, node));
      std::erase_if(silent, [&](std::size_t node) {
        return std::ranges::any_of(logs[node].NewLines(), RefusesToFound);
      });
      const bool running = std::ranges::any_of(
          casualties.lost, [&](std::size_t node) { return cluster.node(node).running(); });
      return !status.ok() ||
             (silent.empty() && (!running || std::chrono::steady_clock::now() > start + kUntilFounded));
    });
    cluster.Kill(casualties.lost);
    if (interrupted) return absl::CancelledError("interrupted");
    CAIRN_RETURN_IF_ERROR(status);
    if (!decided)
      return absl::InternalError(fmt::format("no cause for not serving is logged by {}", NamesOf(silent)));
    return FaultAt(casualties.lost, "lost their disks, and refused to serve");
  }

  // The node may exit with an error, or keep running without a leader.
  static absl::Status CheckRefuses(TortureCluster& cluster, std::size_t node) {
    if (const std::optional<ExitStatus> end = cluster.node(node).PollExit();
        end && (end->graceful() || WIFSIGNALED(end->status)))
      return absl::InternalError(fmt::format("n{} lost its disk and {}", node + 1, end->description()));
    if (cluster.node(node).running() && ReadMarker(cluster, node).ok())
      return absl::DataLossError(
          fmt::format("n{} serves an empty store while a peer has the data", node + 1));
    return absl::OkStatus();
  }
};

// The survivors are unreachable, so the majority begins a second history, on empty disks or older copies.
// Then the two sides meet.
class SplitHistory final : public LostMajority {
  absl::Status Prepare(TortureCluster& cluster, const Casualties& casualties, Rng& rng) override {
    old_copies_ = rng.Chance(1, 2);
    if (!old_copies_) return absl::OkStatus();
    // A later copy may know that an earlier one lacks acknowledged entries, and would form no quorum with it.
    CAIRN_RETURN_IF_ERROR(SaveVolumes(cluster, casualties.lost));
    // The split is detectable only if the survivors keep an entry that the copies lack.
    for (const std::size_t node : casualties.survivors) CAIRN_RETURN_IF_ERROR(AwaitWrite(cluster, node));
    return cluster.RunFor(kMaxRollback);
  }

  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                     Rng& rng) override {
    const bool crashed = rng.Chance(1, 2);
    cluster.Kill(casualties.lost);
    if (crashed) {
      CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    } else {
      for (const std::size_t node : casualties.survivors) Isolate(cluster, node);
    }
    std::vector<ServerLog> logs = cluster.FollowLogs();
    CAIRN_RETURN_IF_ERROR(FoundSecondHistory(cluster, casualties.lost));
    const std::chrono::milliseconds time(rng.Between(500, 3000));
    CAIRN_RETURN_IF_ERROR(old_copies_ ? MeetCopies(cluster, casualties, logs, time)
                                      : MeetFounders(cluster, casualties, logs, time));
    CAIRN_RETURN_IF_ERROR(CheckSide(cluster, casualties.survivors, /*markers=*/0));
    return FaultAt(casualties.lost,
                   fmt::format("started on {} while the rest was {}",
                               old_copies_ ? "older copies" : "empty disks", crashed ? "down" : "isolated"));
  }

  // Members that have just founded a cluster on empty disks stop when a survivor calls, and say why. Those
  // that cannot tell their own cluster from the caller's go on, and report that.
  static absl::Status MeetFounders(TortureCluster& cluster, const Casualties& casualties,
                                   std::vector<ServerLog>& logs, std::chrono::milliseconds time) {
    for (const std::size_t node : casualties.lost) cluster.node(node).set_may_exit(true);
    const absl::Cleanup end = [&] {
      cluster.Kill(casualties.lost);
      for (const std::size_t node : casualties.lost) cluster.node(node).set_may_exit(false);
    };
    cluster.network().Heal();
    for (const std::size_t node : casualties.survivors) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    for (const std::size_t node : casualties.lost) {
      CAIRN_RETURN_IF_ERROR(AwaitLine(cluster, node, logs[node], [](std::string_view line) {
        return line.contains("has founded another beside it") || ReportsSplitHistory(line) ||
               ReportsOtherCluster(line);
      }));
    }
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(time));
    for (const std::size_t node : casualties.lost) {
      if (const std::optional<ExitStatus>& exit = cluster.node(node).last_exit();
          exit && !exit->ExitedWith(1))
        return absl::InternalError(fmt::format("n{} met a survivor and {}", node + 1, exit->description()));
      if (const auto marker = ReadMarker(cluster, node); marker.ok() && marker->kvs().empty())
        return absl::DataLossError(fmt::format("n{} has taken the data of the other history", node + 1));
    }
    return absl::OkStatus();
  }

  // Both sides go on, and report the split.
  static absl::Status MeetCopies(TortureCluster& cluster, const Casualties& casualties,
                                 std::vector<ServerLog>& logs, std::chrono::milliseconds time) {
    cluster.network().Heal();
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    CAIRN_RETURN_IF_ERROR(CheckSide(cluster, casualties.survivors, /*markers=*/0));
    CAIRN_RETURN_IF_ERROR(CheckSide(cluster, casualties.lost, /*markers=*/1));
    for (const std::size_t node : {casualties.survivors.front(), casualties.lost.front()}) {
      CAIRN_RETURN_IF_ERROR(AwaitLine(cluster, node, logs[node], ReportsSplitHistory));
      CAIRN_RETURN_IF_ERROR(AwaitFinding(cluster, node));
    }
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(time));
    return CheckSide(cluster, casualties.lost, /*markers=*/1);
  }

  static absl::Status StartOnCopies(TortureCluster& cluster, const std::vector<std::size_t>& nodes) {
    for (const std::size_t node : nodes) {
      CAIRN_RETURN_IF_ERROR(PutVolumeBack(cluster.node(node)));
      cluster.node(node).set_hidden(true);
      CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    }
    return absl::OkStatus();
  }

  absl::Status FoundSecondHistory(TortureCluster& cluster, const std::vector<std::size_t>& nodes) const {
    CAIRN_RETURN_IF_ERROR(old_copies_ ? StartOnCopies(cluster, nodes) : StartEmpty(cluster, nodes));
    pb::PutRequest request;
    request.set_key(kSecondHistoryKey);
    for (const std::size_t node : nodes) {
      CAIRN_RETURN_IF_ERROR(cluster.Retry([&] {
        return cluster.client_for(node)
            .caller()
            .Call(kv::client::CallKind::kWrite, {}, node, request, &pb::KV::Stub::Put)
            .status();
      }));
    }
    return absl::OkStatus();
  }

  static absl::Status AwaitLine(TortureCluster& cluster, std::size_t node, ServerLog& log,
                                bool (*matches)(std::string_view)) {
    return cluster.Await(fmt::format("n{} to log the split history", node + 1), kDisasterTimeout,
                         [&] { return std::ranges::any_of(log.NewLines(), matches); });
  }

  static absl::Status AwaitFinding(TortureCluster& cluster, std::size_t node) {
    return cluster.Retry([&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const std::string findings,
                             Cairnctl(cluster, node).Output({"doctor", "-w", "json"}));
      if (findings.contains("\"split-history\"")) return absl::OkStatus();
      return absl::InternalError(fmt::format("doctor does not find split-history at n{}", node + 1));
    });
  }

  static absl::Status CheckSide(TortureCluster& cluster, const std::vector<std::size_t>& nodes, int markers) {
    for (const std::size_t node : nodes) {
      CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse marker,
                             cluster.RetryForValue([&] { return ReadMarker(cluster, node); }));
      if (marker.kvs_size() != markers)
        return absl::DataLossError(fmt::format("n{} has taken the data of the other history", node + 1));
    }
    return absl::OkStatus();
  }

  bool old_copies_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeLostDisks() { return std::make_unique<LostDisks>(); }
std::unique_ptr<Nemesis> MakeSplitHistory() { return std::make_unique<SplitHistory>(); }

namespace {

// All members crash, and a minority returns. It must serve what it had applied, from its own files.

class LostQuorum final : public LostMajority {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, const Casualties& casualties,
                                     Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    return FaultAt(casualties.lost, "never returned after a crash of all");
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeLostQuorum() { return std::make_unique<LostQuorum>(); }

// As LostQuorum, but the majority returns later.
absl::StatusOr<FaultRecord> InjectTotalCrash(TortureCluster& cluster, Rng& rng) {
  const Casualties casualties = DrawCasualties(cluster, rng);
  // A member that has just started may lose all that it has applied since.
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(kMaxRollback));
  CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
  FaultRecord record = FaultAt(casualties.survivors, "returned first after a crash of all",
                               [&cluster] { return cluster.StartAll(); });
  CAIRN_ASSIGN_OR_RETURN(record.snapshots, SnapshotSurvivors(cluster, casualties));
  return record;
}

}  // namespace cairn::jepsen
