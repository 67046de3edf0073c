#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cairn/enrollment.pb.h"
#include "kv/supervisor/timing.h"
#include "raft/lineage/lineage.h"

namespace cairn::kv::supervisor {

// What each peer URL responded in one round of probes.
using ProbeRound = std::map<std::string, absl::StatusOr<v1::MemberProbe>>;

// Decides what a self-managed process without a member does: found a cluster, join one, or wait
// (docs/internals/membership.md). It does no I/O, so the simulator runs it too. Not thread-safe.
class Joiner {
 public:
  struct Directory {
    std::string path;
    std::string mount_point;
  };

  struct Options {
    v1::MemberProbe own;
    std::set<std::string> listed = {};    // The peer URLs in its flags and its files, without its own.
    std::set<std::string> contacts = {};  // As an earlier process recorded them.
    // The cluster IDs that its flags derive and that its files name.
    std::set<raft::ClusterId> own_clusters = {};
    raft::Lineage former_lineage = {};  // The lineage of the former member's files; empty if unknown.
    std::vector<Directory> directories = {};
    std::string restorer = {};  // Another founder that restores the cluster, so that this one only joins.
    std::string missed_deadline = {};           // --found-before, if that is why it may not found.
    absl::Status may_found = absl::OkStatus();  // An error: its settings are wrong for a founding.
  };

  struct Space {
    std::uint64_t free = UINT64_MAX / 2;  // Once the files that were set aside earlier are deleted.
    std::uint64_t former = 0;             // What the host's present files take.
  };

  // Without leaders: found a cluster.
  struct Plan {
    std::vector<std::string> leader_urls = {};
    raft::ClusterId cluster = {};
    std::string evidence = {};
    // The host lacks the space, and the cluster has all that its files have.
    bool deletes_former_data = false;
  };

  explicit Joiner(Options options);

  [[nodiscard]] const v1::MemberProbe& own() const { return options_.own; }
  void OnCall(const v1::MemberProbe& caller);
  [[nodiscard]] std::set<std::string> urls() const;  // To probe in each round.
  // Members with data that it does not list. It founds no cluster beside them, so they must be recorded.
  [[nodiscard]] const std::set<std::string>& contacts() const { return options_.contacts; }

  // An error says what it waits for; after PermissionDenied it must exit. `waited` counts from its start.
  [[nodiscard]] absl::StatusOr<Plan> Decide(const ProbeRound& round, std::chrono::milliseconds waited,
                                            Space space) const;
  // Describes each contact in `round` that is of a cluster to which its settings do not lead.
  [[nodiscard]] std::vector<std::string> Strangers(const ProbeRound& round) const;

 private:
  [[nodiscard]] ProbeRound OwnClusterIn(const ProbeRound& round) const;
  [[nodiscard]] absl::Status CheckMounted(const ProbeRound& cluster) const;
  [[nodiscard]] absl::StatusOr<Plan> PlanJoin(const ProbeRound& cluster, Space space) const;

  Options options_;
};

}  // namespace cairn::kv::supervisor
