#include "tests/sim/fault_triggers.h"

#include <algorithm>
#include <utility>

#include "raft/core/core_state.h"

namespace cairn::sim {
namespace {

using raft::Output;

bool ChangesMembers(const Output& output) {
  return std::ranges::any_of(
      output.entries, [](const raft::Entry& entry) { return entry.kind == raft::EntryKind::kMembership; });
}

bool IsAtPoint(TriggerPoint point, const raft::CoreState& state, const Output& output) {
  switch (point) {
    case TriggerPoint::kVotes:
      return output.hard_state && output.hard_state->vote;
    case TriggerPoint::kLeads:  // Its first entry is being written.
      return state.as_leader() != nullptr && !output.entries.empty() &&
             state.log.TermAt(Previous(output.entries.front().id.index)) != state.term;
    case TriggerPoint::kAppendsEntries:
      return !output.entries.empty();
    case TriggerPoint::kCommits:
      return !output.committed.empty();
    case TriggerPoint::kConfirmsReads:
      return !output.reads.empty();
    case TriggerPoint::kChangesMembers:
      return ChangesMembers(output);
    case TriggerPoint::kSendsSnapshot:
      return !output.snapshots_needed.empty();
    case TriggerPoint::kInstallsSnapshot:
      return output.install.has_value();
    default:
      return false;  // Not the core's doing.
  }
}

}  // namespace

void FaultTriggers::OnOutput(raft::NodeId id, const raft::Core& core, const Output& output) {
  if (waiting_.empty()) return;
  const raft::CoreState& state = raft::Inspect(core);
  for (std::size_t point = 1; point < kTriggerPointCount; ++point) {
    if (IsAtPoint(static_cast<TriggerPoint>(point), state, output))
      Fire(id, static_cast<TriggerPoint>(point));
  }
}

void FaultTriggers::Fire(raft::NodeId id, TriggerPoint point) {
  const auto seen = std::ranges::find(waiting_, point, &Waiting::point);
  if (seen == waiting_.end()) return;
  After(seen->delay, [id, then = std::move(seen->then)] { then(id); });
  waiting_.erase(seen);
}

}  // namespace cairn::sim
