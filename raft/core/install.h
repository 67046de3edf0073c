#pragma once

#include <optional>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

// Snapshot installation (Raft §7), for a follower that needs entries that the leader has compacted.
namespace cairn::raft {

// REQUIRES: the sender leads the current term.
void HandleInstallSnapshot(CoreState& state, NodeId from, const InstallSnapshot& request);

// As Core::SnapshotInstalled().
void FinishInstall(CoreState& state, Index index);

// As Core::SnapshotSent().
void HandleSnapshotSent(CoreState& state, NodeId to, std::optional<Index> index);

}  // namespace cairn::raft
