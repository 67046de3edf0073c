#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

// Majority arithmetic over simple and joint configurations.
namespace cairn::raft {

enum class VoteOutcome : std::uint8_t { kPending, kWon, kLost };

// The greatest value of `reached` that a quorum has attained, such as the commit index from match indexes. A
// joint configuration needs both majorities (Raft §6). 0 if there are no voters.
std::uint64_t QuorumReached(const MemberConfig& config, absl::FunctionRef<std::uint64_t(NodeId)> reached);

// Whether a majority (joint: of both halves) satisfies `yes`.
bool QuorumAgrees(const MemberConfig& config, absl::FunctionRef<bool(NodeId)> yes);

// Tallies `votes`, ignoring non-voters. kPending while the missing votes can decide the result.
VoteOutcome CountVotes(const MemberConfig& config, const std::map<NodeId, bool>& votes);

}  // namespace cairn::raft
