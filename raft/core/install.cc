#include "raft/core/install.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/core/follower.h"

namespace cairn::raft {
namespace {

// A member learns of its removal from the log, not from a snapshot that omits it. If its addition is not yet
// committed it accepts such a snapshot: the entry that adds it follows, and may need it for a quorum.
bool WouldRemoveSelf(const CoreState& state, const SnapshotMeta& meta) {
  return !meta.config.Contains(state.self()) && state.configs.At(state.log.commit()).Contains(state.self());
}

}  // namespace

// Decides whether a snapshot replaces this member's state and its whole log. That is safe only if the log
// lacks the snapshot's last entry. Otherwise a delayed snapshot would discard later entries, which this
// member may have acknowledged and the leader counted towards a commit.
//
// An accepted snapshot is acknowledged by FinishInstall(), once a crash can no longer undo it. Until then the
// member appends nothing, applies nothing and does not campaign.
void HandleInstallSnapshot(CoreState& state, NodeId from, const InstallSnapshot& request) {
  CAIRN_ASSERT(state.known_leader() == from, "snapshot from {}, which does not lead term {}", from,
               state.term);
  if (state.installing) return;
  const SnapshotMeta& meta = request.meta;
  if (meta.last.index <= state.log.commit() || WouldRemoveSelf(state, meta)) {
    // Report the commit index, so that the leader can resume from there.
    CAIRN_PROBE("snapshot_ignored");
    return AcknowledgeUpTo(state, from, state.log.commit());
  }
  if (state.log.Matches(meta.last)) {
    // The log already has these entries; only the commit index advances.
    CAIRN_PROBE("snapshot_in_log");
    state.log.Commit(meta.last.index);
    return AcknowledgeUpTo(state, from, meta.last.index);
  }
  state.installing = meta;
  state.outbox.Install(meta);
}

void FinishInstall(CoreState& state, Index index) {
  CAIRN_ASSERT(state.installing.has_value(), "no snapshot is being installed: index={}", index);
  SnapshotMeta meta = *std::exchange(state.installing, std::nullopt);
  CAIRN_ASSERT(meta.last.index == index, "index={} asked={}", index, meta.last.index);
  // Discard the whole log: it conflicts with the snapshot or ends before it.
  state.log.Restart(meta.last, meta.time);
  state.configs.Restart(index, std::move(meta.config));
  state.writes.Restart(index);
  state.applying = index;
  state.applied = index;
  // The leader may have changed. A snapshot holds only committed entries, so it matches any later leader.
  if (const auto leader = state.known_leader()) AcknowledgeUpTo(state, *leader, index);
}

void HandleSnapshotSent(CoreState& state, NodeId to, std::optional<Index> index) {
  Leader* leader = state.as_leader();
  if (leader == nullptr) return;
  const auto peer = leader->peers.find(to);
  if (peer == leader->peers.end()) return;
  if (index) {
    peer->second.OnSnapshotReceived(*index);
  } else {
    peer->second.OnSnapshotFailed();
  }
  leader->flush_due = true;
}

}  // namespace cairn::raft
