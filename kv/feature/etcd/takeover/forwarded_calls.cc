#include "kv/feature/etcd/takeover/forwarded_calls.h"

#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "kv/feature/etcd/takeover/cutover.h"
#include "kv/feature/etcd/takeover/fence.h"
#include "kv/feature/etcd/takeover/migration_service.h"
#include "kv/model/ctl_command.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/model/text.h"
#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
namespace {

using cairn::v1::MigrationStatus;

absl::Status InspectSource(Forwarder& forwarder, const FollowState& state, MigrationStatus& status) {
  CAIRN_ASSIGN_OR_RETURN(const Revision current, forwarder.source.CurrentRevision());
  const MonotonicTime began = MonotonicNow();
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
  MigrationStatus status = MigrationStatusOf(state);
  status.set_lag_ms(-1);
  if (state.phase <= FollowPhase::kLoading) {
    status.set_phase(MigrationStatus::LOADING);
    status.add_blockers(state.diverged ? state.failure : "cairn has not loaded etcd's data yet");
  }
  if (!forwarder.local.CheckWritable().ok())
    status.add_blockers(fmt::format("cairn has an alarm or is low on disk space: see `{}`",
                                    CtlCommand(*forwarder.local.database().members(), "doctor")));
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

Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const std::string& trouble) {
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
      status = MigrationStatusOf(local.state());
    }
  } while (changed == errors::FollowConflict());
  CAIRN_RETURN_IF_ERROR(changed);
  return std::make_unique<KvResult>(api::ResultOf(status, local.revision()));
}

namespace {

struct ForwardedCall {
  Forwarder& forwarder;
  const Principal& sender;
  std::string_view request;
  MonotonicTime deadline;
};

Forwarded ForwardTimeToLive(const ForwardedCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<pb::LeaseTimeToLiveRequest>(call.request));
  CAIRN_RETURN_IF_ERROR(call.forwarder.local.Barrier());
  return call.forwarder.Send(Forwarder::Hold::kNever, call.deadline, [&]() -> Forwarded {
    auto response = call.forwarder.source.Read(&pb::Lease::Stub::LeaseTimeToLive, request);
    CAIRN_RETURN_IF_ERROR(response.status());
    CAIRN_RETURN_IF_ERROR(call.forwarder.Authorize(call.sender, [&](const auth::Rights& rights) {
      return std::all_of(response->keys().begin(), response->keys().end(),
                         [&](const std::string& key) { return rights.Allows(auth::Access::kRead, key); });
    }));
    return ResultFrom(std::move(response));
  });
}

Forwarded ForwardLeaseList(const ForwardedCall& call) {
  return call.forwarder.Send(Forwarder::Hold::kNever, call.deadline, [&]() -> Forwarded {
    auto response = call.forwarder.source.Read(&pb::Lease::Stub::LeaseLeases, pb::LeaseLeasesRequest());
    CAIRN_RETURN_IF_ERROR(response.status());
    CAIRN_RETURN_IF_ERROR(call.forwarder.Authorize(call.sender, [&](const auth::Rights& rights) {
      return std::all_of(response->leases().begin(), response->leases().end(),
                         [&](const pb::LeaseStatus& lease) {
                           return call.forwarder.AllowsLease(rights, auth::Access::kRead, LeaseId{lease.id()})
                               .value_or(false);
                         });
    }));
    return ResultFrom(std::move(response));
  });
}

// etcd checks the password, since the hash here may be outdated.
Forwarded ForwardLogin(const ForwardedCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<pb::AuthenticateRequest>(call.request));
  Forwarder& forwarder = call.forwarder;
  CAIRN_RETURN_IF_ERROR(forwarder.local.Barrier());
  Forwarded result = forwarder.Send(Forwarder::Hold::kNever, call.deadline, [&]() -> Forwarded {
    const absl::Status login = forwarder.source.Read(&pb::Auth::Stub::Authenticate, request).status();
    if (IsError(login, client::ServerError::kAuthNotEnabled)) {
      if (forwarder.local.database().auth()->enabled) CAIRN_RETURN_IF_ERROR(forwarder.users.SyncFully());
      return nullptr;
    }
    CAIRN_RETURN_IF_ERROR(login);
    CAIRN_RETURN_IF_ERROR(forwarder.users.Confirm(request.name()));
    return std::make_unique<KvResult>();
  });
  // An operator must be able to inspect and abort the migration while etcd is down or rejects this member.
  if (!result.ok() && request.name() == auth::kRoot &&
      (absl::IsUnavailable(result.status()) ||
       IsError(forwarder.source.Header().status(), client::ServerError::kLoginFailed)))
    return nullptr;
  return result;
}

// The fence does not stop these changes. One is acknowledged only if it precedes the start of a cut-over,
// whose snapshot then has it.
template <auto kMethod>
Forwarded ForwardAuthChange(const ForwardedCall& call) {
  Forwarder& forwarder = call.forwarder;
  std::uint64_t attempt = 0;
  CAIRN_RETURN_IF_ERROR(forwarder.local.Barrier());
  Forwarded result = forwarder.Send(Forwarder::Hold::kWhileFenced, call.deadline, [&]() -> Forwarded {
    const FollowState state = forwarder.local.state();
    attempt = state.attempt;
    if (state.phase != FollowPhase::kFollowing)
      return absl::UnavailableError("etcdserver: users and roles cannot be changed during the cut-over");
    CAIRN_RETURN_IF_ERROR(
        forwarder.Authorize(call.sender, [](const auth::Rights& /*rights*/) { return false; }));
    return WriteEncoded(forwarder.source, kMethod, call.request);
  });
  if (!result.ok() || *result == nullptr) return result;
  if (!forwarder.users.SyncFully().ok() || !forwarder.local.Barrier().ok() ||
      forwarder.local.state().attempt != attempt)
    return errors::Timeout();
  return result;
}

Forwarded ForwardAuthEnable(const ForwardedCall& call) {
  if (call.forwarder.source.has_credentials()) return ForwardAuthChange<&pb::Auth::Stub::AuthEnable>(call);
  return absl::FailedPreconditionError(
      "cairn could no longer follow etcd: first restart it with --follow-etcd-user");
}

absl::Status CheckNotOwnUser(const ForwardedCall& call, const std::string& name) {
  if (name.empty() || name != call.forwarder.source.user()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(
      call.forwarder.Authorize(call.sender, [](const auth::Rights& /*rights*/) { return false; }));
  return absl::FailedPreconditionError(
      "cairn follows etcd as this user (--follow-etcd-user): change it after the cut-over");
}

Forwarded ForwardUserDelete(const ForwardedCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<pb::AuthUserDeleteRequest>(call.request));
  CAIRN_RETURN_IF_ERROR(CheckNotOwnUser(call, request.name()));
  return ForwardAuthChange<&pb::Auth::Stub::UserDelete>(call);
}

Forwarded ForwardRoleRevocation(const ForwardedCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<pb::AuthUserRevokeRoleRequest>(call.request));
  if (request.role() == auth::kRoot) CAIRN_RETURN_IF_ERROR(CheckNotOwnUser(call, request.name()));
  return ForwardAuthChange<&pb::Auth::Stub::UserRevokeRole>(call);
}

Forwarded ForwardPasswordChange(const ForwardedCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<pb::AuthUserChangePasswordRequest>(call.request));
  CAIRN_RETURN_IF_ERROR(CheckNotOwnUser(call, request.name()));
  const std::uint64_t version = call.forwarder.local.state().version;
  Forwarded result = ForwardAuthChange<&pb::Auth::Stub::UserChangePassword>(call);
  if (result.ok() && *result != nullptr && !call.forwarder.users.ForgetPassword(request.name(), version).ok())
    return errors::Timeout();
  return result;
}

// etcd cannot deduplicate retries. Clients do without a session after this code.
Forwarded RejectSession(const ForwardedCall& call) {
  CAIRN_RETURN_IF_ERROR(call.forwarder.local.Barrier());
  if (HasTakenOver(call.forwarder.local.phase())) return nullptr;
  return absl::UnimplementedError("sessions are not available while this cluster follows etcd");
}

struct Route {
  std::string_view method;
  Forwarded (*serve)(const ForwardedCall& call);
  Forwarder::Pool pool = Forwarder::Pool::kAuth;
};

const Route* RouteOf(const api::Method& method) {
  using Auth = pb::Auth::Stub;
  static constexpr auto kRoutes = std::to_array<Route>({
      {"LeaseTimeToLive", &ForwardTimeToLive, Forwarder::Pool::kLeaseReads},
      {"LeaseLeases", &ForwardLeaseList, Forwarder::Pool::kLeaseReads},
      {"Open", &RejectSession, Forwarder::Pool::kLeaseReads},
      {"Authenticate", &ForwardLogin},
      {"AuthEnable", &ForwardAuthEnable},
      {"AuthDisable", &ForwardAuthChange<&Auth::AuthDisable>},
      {"UserAdd", &ForwardAuthChange<&Auth::UserAdd>},
      {"UserDelete", &ForwardUserDelete},
      {"UserChangePassword", &ForwardPasswordChange},
      {"UserGrantRole", &ForwardAuthChange<&Auth::UserGrantRole>},
      {"UserRevokeRole", &ForwardRoleRevocation},
      {"RoleAdd", &ForwardAuthChange<&Auth::RoleAdd>},
      {"RoleDelete", &ForwardAuthChange<&Auth::RoleDelete>},
      {"RoleGrantPermission", &ForwardAuthChange<&Auth::RoleGrantPermission>},
      {"RoleRevokePermission", &ForwardAuthChange<&Auth::RoleRevokePermission>},
  });
  const auto* const found = std::ranges::find(kRoutes, method.name, &Route::method);
  return found == kRoutes.end() ? nullptr : found;
}

}  // namespace

bool ForwardedCalls::Serves(const api::Method& method) {
  return method.service == kMigrationService || RouteOf(method) != nullptr;
}

void ForwardedCalls::Serve(const api::Method& method, const Principal& sender, std::string_view request,
                           Done done) {
  CAIRN_ASSERT(Serves(method), "{} cannot be relayed", method.path);
  if (HasTakenOver(forwarder_.local.phase())) return done(absl::OkStatus(), nullptr);
  const Route* const route = RouteOf(method);
  auto job = [this, route, &method, &sender, request,
              done = std::move(done)](MonotonicTime deadline) mutable {
    LocalGroup& local = forwarder_.local;
    while (!local.group().has_leader() && MonotonicNow() < deadline && local.Sleep(absl::Milliseconds(10))) {
    }
    if (local.stopped()) return done(errors::Stopped(), nullptr);
    if (MonotonicNow() >= deadline) return done(errors::Timeout(), nullptr);
    Forwarded result =
        route != nullptr
            ? route->serve(
                  {.forwarder = forwarder_, .sender = sender, .request = request, .deadline = deadline})
            : ServeMigrationCall(forwarder_, method.name, trouble_());
    // etcd's revision may be below an event delivered here, or above the next serializable read.
    if (route != nullptr && result.ok() && *result != nullptr) (*result)->revision = local.revision();
    result.ok() ? done(absl::OkStatus(), *std::move(result)) : done(result.status(), nullptr);
  };
  forwarder_.Run(route != nullptr ? route->pool : Forwarder::Pool::kMigration, std::move(job));
}

}  // namespace cairn::kv::etcd::takeover
