#include "kv/feature/etcd/takeover/fence.h"

#include <fmt/format.h>

#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
namespace {

absl::StatusOr<pb::AlarmResponse> SendAlarm(Source& source, pb::AlarmRequest::AlarmAction action,
                                            std::uint64_t member = 0) {
  pb::AlarmRequest request;
  request.set_action(action);
  if (action == pb::AlarmRequest::GET) return source.Read(&pb::Maintenance::Stub::Alarm, request);
  request.set_memberid(member);
  request.set_alarm(pb::CORRUPT);
  return source.Write(&pb::Maintenance::Stub::Alarm, request);
}

bool IsFenceUpTo(const pb::AlarmMember& alarm, const FollowState& state, std::uint64_t attempt) {
  return alarm.alarm() == pb::CORRUPT && alarm.memberid() - state.fence_base <= attempt;
}

absl::Status CheckAlarms(Source& source, const FollowState& state, bool allows_no_space) {
  CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse raised, SendAlarm(source, pb::AlarmRequest::GET));
  for (const pb::AlarmMember& alarm : raised.alarms()) {
    if (IsFenceUpTo(alarm, state, state.attempt + 1)) continue;  // `state` may be a moment old.
    if (allows_no_space && alarm.alarm() == pb::NOSPACE) continue;
    return absl::FailedPreconditionError(fmt::format(
        "etcd has the alarm {} for member {:x}{}", pb::AlarmType_Name(alarm.alarm()), alarm.memberid(),
        alarm.alarm() == pb::CORRUPT ? ": it is damaged, or another cluster has taken over" : ""));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RaiseFence(Source& source, const FollowState& state) {
  CAIRN_ASSERT(state.phase == FollowPhase::kFencing || state.phase == FollowPhase::kFinishing,
               "nothing would remove a fence of phase {}", static_cast<int>(state.phase));
  CAIRN_RETURN_IF_ERROR(
      SendAlarm(source, pb::AlarmRequest::ACTIVATE, state.fence_base + state.attempt).status());
  return CheckNoOtherAlarm(source, state);
}

absl::Status CheckFenced(Source& source, Revision final_revision) {
  // No lease has the ID 0.
  absl::Status write = source.Read(&pb::Lease::Stub::LeaseRevoke, pb::LeaseRevokeRequest()).status();
  if (IsError(write, client::ServerError::kCorrupt)) {
    CAIRN_ASSIGN_OR_RETURN(const Revision current, source.CurrentRevision());
    if (current == final_revision) return absl::OkStatus();
  } else if (!write.ok() && !IsError(write, client::ServerError::kLeaseNotFound)) {
    return write;
  }
  return absl::FailedPreconditionError("etcd accepts writes after it was fenced: was its alarm disarmed?");
}

// Each attempt raises its alarm under a member ID of its own. So a late call for a cancelled attempt cannot
// lift the fence of the one that runs, which would let both clusters accept writes. Nor does it disarm an
// alarm that etcd has raised itself.
absl::Status RemoveCancelledFences(Source& source, const FollowState& state) {
  CAIRN_ASSERT(!HasTakenOver(state.phase), "both clusters would accept writes, attempt={}", state.attempt);
  const bool running = state.phase > FollowPhase::kFollowing && state.phase != FollowPhase::kUnfencing;
  if (running) CAIRN_ASSERT(state.attempt > 0, "a cut-over without an attempt, version={}", state.version);
  const std::uint64_t cancelled = state.attempt - (running ? 1 : 0);
  if (cancelled == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse raised, SendAlarm(source, pb::AlarmRequest::GET));
  for (const pb::AlarmMember& alarm : raised.alarms()) {
    if (IsFenceUpTo(alarm, state, cancelled))
      CAIRN_RETURN_IF_ERROR(SendAlarm(source, pb::AlarmRequest::DEACTIVATE, alarm.memberid()).status());
  }
  return absl::OkStatus();
}

absl::Status CheckNoOtherAlarm(Source& source, const FollowState& state) {
  return CheckAlarms(source, state, /*allows_no_space=*/false);
}

absl::Status CheckNoOtherFence(Source& source, const FollowState& state) {
  return CheckAlarms(source, state, /*allows_no_space=*/true);
}

}  // namespace cairn::kv::etcd::takeover
