#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "raft/core/core.h"
#include "tests/sim/reference_store.h"

namespace cairn::sim {

// Checks each configuration that a self-managed leader appends. It goes by the responses that reached the
// leader and by the reference store, never by the controller's view. Idle until a size is declared.
class MembershipInvariants {
 public:
  explicit MembershipInvariants(const ReferenceStore& store) : store_(store) {}

  void Started(raft::NodeId id) { running_[id] = {}; }
  void Stopped(raft::NodeId id) { running_.erase(id); }
  void OnTick(raft::NodeId id) { ++running_[id].ticks; }
  void OnReceive(raft::NodeId id, raft::NodeId from, const raft::RaftMessage& message);
  // Call before a plan's read barrier. The plan need not know what is committed later.
  void PlanBegins(raft::NodeId id, std::uint64_t committed);
  void PlanMade(raft::NodeId id, const raft::MemberConfig& seen, bool by_operator) {
    running_[id].config_at_plan = seen;
    running_[id].plan_is_operators = by_operator;
  }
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

    std::uint64_t SilenceOf(raft::NodeId peer) { return ticks - peers[peer].responded_at; }
  };

  void CheckSize(raft::NodeId id, std::size_t before, std::size_t after);
  void CheckChange(raft::NodeId id, const raft::MemberConfig& before, const raft::MemberConfig& after);

  const ReferenceStore& store_;
  std::map<raft::NodeId, Process> running_;
};

}  // namespace cairn::sim
