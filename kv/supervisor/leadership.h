#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "kv/supervisor/health_policy.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::supervisor {

// Why a leader gives up its role, most urgent first.
enum class LeaveReason : std::uint8_t {
  kStopping,  // Or an operator removes it.
  kCorrupt,
  kStalled,
  kLacksFollowFlag,
  kCutOffFromEtcd,
  kSurplus,
  kStarved,
  kFollowerMoved,
  kPriority,
};

// The follower that should lead instead, if any would help. The last three reasons are no need, so they never
// cost a member its leader. `staying` are the candidates of a surplus leader.
[[nodiscard]] std::optional<raft::NodeId> ChooseSuccessor(LeaveReason reason, const Situation& situation,
                                                          const HealthPolicy& health,
                                                          std::span<const raft::NodeId> staying = {});

// Moves the leadership for the most urgent reason that has a successor.
class Leadership {
 public:
  // `has_reports`: no round of health reports is in flight. `has_moved_follower`: a follower lacks entries
  // that its member's previous process acknowledged beside it. Only the next leader sends those again.
  void Run(const Step& step, HealthPolicy& health, bool has_reports, std::span<const raft::NodeId> staying,
           bool has_moved_follower = false);

 private:
  std::optional<Time> last_transfer_;
};

}  // namespace cairn::kv::supervisor
