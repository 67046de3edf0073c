#pragma once

#include <absl/status/status.h>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/entry.h"
#include "raft/core/member_config.h"

// Membership changes (Raft §6, thesis 4). A configuration takes effect when its entry is appended.
namespace cairn::raft {

// Appends the entry for Core::ChangeMembership(). The caller must then call AdvanceCommit().
absl::Status ProposeMembership(CoreState& state, ProposalId id, const MembershipChange& change,
                               ClusterTime now);

// Called after each commit. Once the latest configuration is committed, leaves it if it is joint, or steps
// down if this member is no longer a voter. REQUIRES: leader.
void ActOnCommittedConfig(CoreState& state);

}  // namespace cairn::raft
