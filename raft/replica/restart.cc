#include "raft/replica/restart.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// After a power loss, the term on disk may be older than that of an applied entry. Adopting the newer term
// without a vote is safe, because a vote in it would have been durable before it was sent.
HardState AtLeast(HardState hard_state, Term term) {
  if (hard_state.term >= term) return hard_state;
  CAIRN_PROBE("reconcile_term_behind_state");
  return {.term = term, .vote = std::nullopt};
}

}  // namespace

absl::StatusOr<RestoredState> Reconcile(LogContents contents, const SnapshotMeta& state, SegmentedLog& log) {
  if (contents.base.index > state.last.index) {
    return absl::DataLossError(
        fmt::format("the log begins after index {}, but the state stands at index {}: the entries between "
                    "are missing. Was "
                    "the state's directory replaced by an older one? Remove this member and add it anew",
                    contents.base.index, state.last.index));
  }
  const EntryId last = contents.last();
  if (contents.Contains(state.last)) {
    // The usual case. Applied entries are kept for lagging followers. The state's configuration can serve as
    // the base: entries up to its index are committed and never truncated, and any membership changes among
    // them end in that configuration.
    SnapshotMeta base{.last = contents.base, .config = state.config, .time = state.time};
    if (!contents.entries.empty()) base.time = std::min(base.time, contents.entries.front().time);
    const Term newest = std::max(last.term, state.last.term);
    return RestoredState{.hard_state = AtLeast(contents.hard_state, newest),
                         .base = std::move(base),
                         .entries = std::move(contents.entries),
                         .applied = state.last.index};
  }
  // The state is ahead: the other members committed entries that this log lacks or conflicts with. A
  // conflicting entry may even have a later term, if it never reached a majority and a still later leader
  // committed the older entry (Raft §5.4.2, Figure 8).
  CAIRN_PROBE("reconcile_state_ahead_of_log");
  CAIRN_RETURN_IF_ERROR(Annotate(log.Reset(state.last), "restarting the log after the state"));
  return RestoredState{.hard_state = AtLeast(contents.hard_state, state.last.term),
                       .base = state,
                       .entries = {},
                       .applied = state.last.index};
}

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
