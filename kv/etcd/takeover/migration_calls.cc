#include "kv/etcd/takeover/migration_calls.h"

#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include <algorithm>

#include "kv/api/services/migration_service.h"
#include "kv/etcd/takeover/cutover.h"
#include "kv/etcd/takeover/fence.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/model/text.h"

namespace cairn::kv::etcd::takeover {
namespace {

using cairn::v1::MigrationStatus;

absl::Status InspectSource(Forwarder& forwarder, const FollowState& state, MigrationStatus& status) {
  CAIRN_ASSIGN_OR_RETURN(const Revision current, forwarder.source.CurrentRevision());
  const absl::Time began = MonotonicNow();
  status.set_source_revision(current.value());
  status.set_lag_revisions(std::max<std::int64_t>(0, current.value() - forwarder.local.revision().value()));
  if (state.phase == FollowPhase::kNone) CAIRN_RETURN_IF_ERROR(forwarder.source.CheckEndpoints().status());
  if (state.phase > FollowPhase::kLoading) {
    if (forwarder.local.AwaitRevision(current, began + absl::Seconds(1)).ok()) {
      status.set_lag_ms(absl::ToInt64Milliseconds(MonotonicNow() - began));
    } else {
      status.add_blockers(
          fmt::format("cairn is more than a second behind etcd, by {} revisions", status.lag_revisions()));
    }
  }
  // Needs the root role, as the snapshot does.
  CAIRN_RETURN_IF_ERROR(forwarder.source.Read(&pb::Auth::Stub::RoleList, pb::AuthRoleListRequest()).status());
  return CheckNoOtherAlarm(forwarder.source, state);
}

MigrationStatus Inspect(Forwarder& forwarder, const FollowState& state) {
  MigrationStatus status = api::MigrationStatusOf(state);
  status.set_lag_ms(-1);
  if (state.phase <= FollowPhase::kLoading) {
    status.set_phase(MigrationStatus::LOADING);
    status.add_blockers(state.diverged ? state.failure : "cairn has not loaded etcd's data yet");
  }
  if (!forwarder.local.CheckWritable().ok())
    status.add_blockers("cairn has an alarm or is low on disk space: see `cairnctl doctor`");
  if (const absl::Status inspected = InspectSource(forwarder, state, status); !inspected.ok())
    status.add_blockers(EscapeInvalidUtf8(DescribeError(inspected)));
  return status;
}

absl::Status StartCutover(Forwarder& forwarder, FollowState state) {
  if (state.phase > FollowPhase::kFollowing) return absl::OkStatus();
  if (const MigrationStatus status = Inspect(forwarder, state); !status.blockers().empty())
    return absl::FailedPreconditionError("the cut-over cannot start: " +
                                         absl::StrJoin(status.blockers(), "; "));
  ++state.attempt;
  state.failure.clear();
  return forwarder.local.Enter(FollowPhase::kVerifying, state);
}

}  // namespace

Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const MemberNotes& notes) {
  const std::string& trouble = notes.trouble;
  LocalGroup& local = forwarder.local;
  MigrationStatus status;
  absl::Status changed;
  do {
    CAIRN_RETURN_IF_ERROR(local.Barrier());
    const FollowState state = local.state();
    if (HasTakenOver(state.phase)) return nullptr;
    if (method == "Status") {
      status = Inspect(forwarder, state);
      if (!trouble.empty() && std::count(status.blockers().begin(), status.blockers().end(), trouble) == 0 &&
          (state.phase != FollowPhase::kFollowing || !status.blockers().empty())) {
        status.add_blockers(trouble);
      }
    } else {
      changed = method == "Cutover" ? StartCutover(forwarder, state)
                                    : CancelCutover(local, state, "aborted by an operator");
      status = api::MigrationStatusOf(local.state());
    }
  } while (changed == errors::FollowConflict());
  CAIRN_RETURN_IF_ERROR(changed);
  if (!notes.warning.empty()) status.add_warnings(notes.warning);
  return std::make_unique<KvResult>(api::ResultOf(status, local.revision()));
}

}  // namespace cairn::kv::etcd::takeover
