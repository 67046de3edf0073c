#include "raft/replica/reconcile.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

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

}  // namespace cairn::raft
