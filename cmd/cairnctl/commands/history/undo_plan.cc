#include "cmd/cairnctl/commands/history/undo_plan.h"

#include <algorithm>
#include <utility>

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// `mistake` is the key's difference between the points `to` and `from`.
absl::Status AddUndoStep(UndoPlan& plan, const KeyDifference& mistake, const mvccpb::KeyValue& now,
                         LeaseCheck lease_exists) {
  const mvccpb::KeyValue& wanted = mistake.before;
  if (HaveSameContent(wanted, mistake.after)) return absl::OkStatus();
  if (HaveSameContent(wanted, now)) {
    ++plan.already_back;
    return absl::OkStatus();
  }
  UndoPlan::State state = UndoPlan::State::kPending;
  if (now.mod_revision() != mistake.after.mod_revision() || !HaveSameContent(now, mistake.after)) {
    state = UndoPlan::State::kChanged;
  } else if (wanted.lease() != 0) {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, lease_exists(wanted.lease()));
    if (!exists) state = UndoPlan::State::kLeaseEnded;
  }
  plan.steps.push_back({.offset = plan.writes.end(),
                        .created = wanted.create_revision(),
                        .state = state,
                        .exists = IsLive(now),
                        .leaves_lease = now.lease() != 0 && now.lease() != wanted.lease()});
  return plan.writes.Append({.before = now, .after = wanted});
}

}  // namespace

std::int64_t UndoPlan::Count(State state) const { return std::ranges::count(steps, state, &Step::state); }

absl::StatusOr<UndoPlan> PlanUndo(const KeySelection& keys, const UndoPoints& points,
                                  LeaseCheck lease_exists) {
  UndoPlan plan;
  const auto add = [&](const KeyDifference& mistake, const mvccpb::KeyValue& now) {
    return AddUndoStep(plan, mistake, now, lease_exists);
  };
  const bool up_to_now =
      points.from.timeline == points.now.timeline && points.from.revision == points.now.revision;
  DifferenceSpool mistakes;
  CAIRN_RETURN_IF_ERROR(ForEachDifference(keys, points.to, points.from, [&](const KeyDifference& mistake) {
    return up_to_now ? add(mistake, mistake.after) : mistakes.Append(mistake);
  }));
  if (!up_to_now) CAIRN_RETURN_IF_ERROR(JoinWithKeys(mistakes, keys, points.now, add));
  std::ranges::sort(plan.steps, {},
                    [](const UndoPlan::Step& step) { return std::pair(step.created, step.offset); });
  return plan;
}

}  // namespace cairn::ctl
