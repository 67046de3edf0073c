#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "kv/membership/managed/controller.h"
#include "tests/sim/sim_process.h"

namespace cairn::sim {

class Cluster;
class ManagedCluster;

// Drives one process's MembershipController, as kv/node/managed/leader_duties.h does. Its pending work ends
// with the process. REQUIRES, for each call: the process runs.
class ManagedLeader : public std::enable_shared_from_this<ManagedLeader> {
 public:
  using Enrolled = std::function<void(std::optional<raft::NodeId>)>;

  ManagedLeader(ManagedCluster& managed, std::uint64_t id);

  void Step();
  void Enroll(kv::Applicant applicant, Enrolled done);
  void NoteRunning(raft::NodeId id) { controller_.NoteRunning(id); }

 private:
  // As MemberChanges::ExecutePlan().
  struct Execution {
    std::function<absl::StatusOr<raft::MembershipChange>(const kv::ClusterView&)> plan;
    std::function<void(bool ok)> done;
    bool proposed = false;
  };

  void Execute(Execution execution);
  void AwaitBarrier();
  void PlanAndPropose();
  void Finish(bool ok);
  void Observe(const kv::ClusterView& view);
  void Transfer(raft::NodeId to);

  ManagedCluster& managed_;
  Cluster& cluster_;
  const std::uint64_t id_;
  const std::weak_ptr<SimProcess> process_;
  kv::MembershipController controller_;
  std::optional<Execution> in_flight_;
  SimClock::Micros deadline_ = 0;  // Of `in_flight_`.
  SimClock::Micros next_transfer_ = 0;
};

}  // namespace cairn::sim
