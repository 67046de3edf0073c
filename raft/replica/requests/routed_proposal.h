#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/base/payload.h"
#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::raft {

// A proposal on its way from a member to the log of the leader of `term`, which may be the same member.
struct RoutedProposal {
  ProposalId id = {};
  Payload payload = {};
  Flow flow = {};
  std::size_t cost = 0;
  NodeId from = {};
  Term term = {};
  std::uint64_t deadline = 0;  // The tick from which an ordinary one is rejected.
};

}  // namespace cairn::raft
