#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "raft/core/core.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Computes the core's restart state from the recovered log and state machine.
//
// A committed entry may be applied before it is durable in the local log. So after a crash the state can be
// ahead of the log, or conflict with the log's entry at its index. The log is then reset to follow the
// state's last entry; the hard state is kept.
//
// Returns DataLoss, changing nothing, if the log begins after the state, which no crash can cause. Passes on
// errors of `log`. Call before constructing the replica.
absl::StatusOr<RestoredState> Reconcile(LogContents contents, const SnapshotMeta& state, SegmentedLog& log);

// Applies the entries of a recovered log that are known to be committed, so that a member without a quorum
// does not serve the older state of its last flush. Does nothing if the log does not continue the state.
//
// Call before Reconcile(), and before anything reads the state. Passes on errors of `machine`.
absl::Status ReplayCommitted(NodeId self, const LogContents& contents, StateMachine& machine,
                             SegmentedLog& log);

}  // namespace cairn::raft
