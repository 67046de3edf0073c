#include "raft/replica/replay.h"

#include <algorithm>
#include <span>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

constexpr std::size_t kReplayBatchEntries = 4096;

std::span<const Entry> UnappliedEntries(const LogContents& contents, const StateMachine& machine) {
  return std::span(contents.entries)
      .subspan(machine.recovered().last.index.value() - contents.base.index.value());
}

absl::Status ReplayUpTo(Index index, const LogContents& contents, StateMachine& machine) {
  CAIRN_ASSERT(index <= contents.last().index, "index={} last={}", index, contents.last().index);
  std::vector<ApplyItem> items;
  for (const Entry& entry : UnappliedEntries(contents, machine)) {
    if (entry.id.index > index) break;
    items.emplace_back().entry = entry;
    if (items.size() < kReplayBatchEntries && entry.id.index < index) continue;
    CAIRN_RETURN_IF_ERROR(machine.Apply(items));
    items.clear();
  }
  return absl::OkStatus();
}

// An entry of the current term is committed once a quorum has it (Raft §5.4.2), and a sole voter is one.
bool CommitsAlone(NodeId self, const LogContents& contents, const StateMachine& machine) {
  const MemberConfig config = machine.recovered().config;
  return !config.joint() && config.voters == std::vector{self} &&
         contents.hard_state == HardState{.term = contents.last().term, .vote = self} &&
         std::ranges::count(UnappliedEntries(contents, machine), EntryKind::kMembership, &Entry::kind) == 0;
}

}  // namespace

// An entry in the log is not necessarily committed: a later leader may replace the tail, and a member that
// had applied it would diverge for good. So the replay stops at the commit index that the log has recorded.
// That index may lag, which only leaves some entries until a leader reports them as committed. A sole voter
// needs no such report for what it has synced in its own term, and replays everything unless the membership
// changes in between.
absl::Status ReplayCommitted(NodeId self, const LogContents& contents, StateMachine& machine,
                             SegmentedLog& log) {
  if (!contents.Contains(machine.recovered().last)) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(ReplayUpTo(contents.committed, contents, machine));
  if (CommitsAlone(self, contents, machine)) {
    CAIRN_PROBE("replay_by_sole_voter");
    CAIRN_RETURN_IF_ERROR(ReplayUpTo(contents.last().index, contents, machine));
  }
  log.SetCommitted(machine.recovered().last);
  return absl::OkStatus();
}

}  // namespace cairn::raft
