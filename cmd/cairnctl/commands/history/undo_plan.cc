#include "cmd/cairnctl/commands/history/undo_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// etcd's locks and elections name the key of a holder or waiter after its lease.
bool IsLockKey(const mvccpb::KeyValue& kv) {
  return kv.lease() != 0 && kv.key().ends_with(fmt::format("/{:x}", kv.lease()));
}

// The oldest key holds a lock. Deleting it admits a second holder, and so does creating two at one revision.
bool ChangesLockQueue(const mvccpb::KeyValue& now, const mvccpb::KeyValue& wanted) {
  if (IsLockKey(now))
    return wanted.lease() != now.lease() || wanted.create_revision() != now.create_revision();
  return IsLockKey(wanted) && !IsLive(now);
}

// A key with a lease is its client's, and a deleted one may have been released. Only a key that has merely
// lost its lease is certainly nobody's new claim. REQUIRES: the lease of `wanted` is live, if it has one.
bool OverridesClient(const mvccpb::KeyValue& now, const mvccpb::KeyValue& wanted) {
  return now.lease() != 0 || (wanted.lease() != 0 && wanted.create_revision() != now.create_revision());
}

// `mistake` is the key's difference between the points `to` and `from`.
absl::Status AddUndoStep(UndoPlan& plan, const KeyDifference& mistake, const mvccpb::KeyValue& now,
                         LeaseCheck lease_exists, UndoScope scope) {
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
  if (!scope.locks && ChangesLockQueue(now, wanted) && state != UndoPlan::State::kLeaseEnded)
    state = UndoPlan::State::kLock;
  const bool is_included = scope.leased || (scope.locks && (IsLockKey(now) || IsLockKey(wanted)));
  if (state == UndoPlan::State::kPending && !is_included && OverridesClient(now, wanted))
    state = UndoPlan::State::kLeased;
  CAIRN_ASSERT(now.key() == wanted.key(), "a step would guard one key and write another");
  plan.steps.push_back({.offset = plan.writes.end(),
                        .created = wanted.create_revision(),
                        .state = state,
                        .exists = IsLive(now)});
  return plan.writes.Append({.before = now, .after = wanted});
}

}  // namespace

std::int64_t UndoPlan::Count(State state) const { return std::ranges::count(steps, state, &Step::state); }

absl::StatusOr<UndoPlan> PlanUndo(const KeySelection& keys, const UndoPoints& points, LeaseCheck lease_exists,
                                  UndoScope scope) {
  UndoPlan plan;
  const auto add = [&](const KeyDifference& mistake, const mvccpb::KeyValue& now) {
    return AddUndoStep(plan, mistake, now, lease_exists, scope);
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
