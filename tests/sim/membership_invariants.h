#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "raft/core/core.h"
#include "tests/sim/reference_store.h"

namespace cairn::sim {

// Checks each configuration that a leader appends: none may lose a working quorum, and once a size is
// declared, each must follow the rules of self-management. It goes by the processes that ran, the responses
// that reached the leader and the reference store, never by the leader's own view.
class MembershipInvariants {
 public:
  explicit MembershipInvariants(const ReferenceStore& store) : store_(store) {}

  void Started(raft::NodeId id);
  void Stopped(raft::NodeId id) { running_.erase(id); }
  void OnTick(raft::NodeId id) { ++running_[id].ticks; }
  void OnReceive(raft::NodeId id, raft::NodeId from, const raft::RaftMessage& message);
  // Call before a plan's read barrier. The plan need not know what is committed later.
  void PlanBegins(raft::NodeId id, std::uint64_t committed);
  void PlanMade(raft::NodeId id, const raft::MemberConfig& seen, bool by_operator) {
    running_[id].config_at_plan = seen;
    running_[id].plan_is_operators = by_operator;
  }
  // Call for each request to the replica, and keep the result until that has ended.
  struct Request {
    std::set<raft::NodeId> have_run;  // At some time since the request.
  };
  [[nodiscard]] std::shared_ptr<Request> ChangeRequested(raft::NodeId id);
  void OnOutput(raft::NodeId id, const raft::Core& core, const raft::Output& output);

 private:
  struct Peer {
    std::uint64_t responded_at = 0;
    raft::Index acknowledged;
  };
  struct Process {
    raft::Term led;
    std::uint64_t ticks = 0;  // Since its election. A paused process counts none.
    std::map<raft::NodeId, Peer> peers;
    std::uint64_t committed_at_plan = 0;
    std::size_t sizes_at_plan = 0;
    raft::MemberConfig config_at_plan;
    bool plan_is_operators = false;
    std::vector<std::weak_ptr<Request>> requests;  // Oldest first.

    std::uint64_t SilenceOf(raft::NodeId peer) { return ticks - peers[peer].responded_at; }
  };

  void CheckQuorumRuns(raft::NodeId id, const raft::MemberConfig& after);
  void CheckSize(raft::NodeId id, std::size_t before, std::size_t after);
  void CheckChange(raft::NodeId id, const raft::MemberConfig& before, const raft::MemberConfig& after);

  const ReferenceStore& store_;
  std::map<raft::NodeId, Process> running_;
};

}  // namespace cairn::sim
