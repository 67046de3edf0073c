#include "kv/api/services/migration_service.h"

#include <utility>

#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/diagnostics.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"

namespace cairn::kv::api {

cairn::v1::MigrationStatus MigrationStatusOf(const FollowState& state) {
  cairn::v1::MigrationStatus status;
  status.set_phase(static_cast<cairn::v1::MigrationStatus::Phase>(state.phase));
  status.set_source_cluster_id(state.source_cluster_id);
  status.set_source_revision(state.final_revision.value());
  status.set_attempt(state.attempt);
  status.set_failure(EscapeInvalidUtf8(state.failure));
  return status;
}

Task ServeMigration(UnaryCall& call) {
  CAIRN_CO_RETURN_IF_ERROR(call.Parse<cairn::v1::MigrationRequest>().status());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const FollowState state = call.backend().deps.follow.state();
  const std::string_view method = Methods()[call.method()].name;
  if (EtcdIsAuthority(state.phase)) co_return errors::MemberDoesNotFollow();
  if (method != "Status" && state.phase == FollowPhase::kNone)
    co_return absl::FailedPreconditionError(
        "this cluster does not follow etcd: start a new one with --follow-etcd");
  if (method == "Abort") {
    co_return absl::FailedPreconditionError(
        "cairn has taken over, and etcd lacks the writes since: to go back, restore a snapshot of cairn in "
        "etcd");
  }
  cairn::v1::MigrationStatus status = MigrationStatusOf(state);
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), status);
  co_return call.Respond(status);
}

Task ServeThroughUpstream(UnaryCall& call, UnaryCall::Handler local) {
  const MethodInfo& method = Methods()[call.method()];
  // Only all members together can tell a direct write from a forwarded one, and the upstream reaches no peer.
  if (method.service == services::kMigration && method.name == "Cutover" &&
      call.backend().deps.follow.state().phase == FollowPhase::kFollowing) {
    CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::MigrationRequest>());
    if (!request->ignore_writers()) CAIRN_CO_RETURN_IF_ERROR(co_await Diagnostics::CheckNoDirectWrites(call));
  }
  bool served = false;
  call.backend().deps.follow.upstream->Serve(
      method, call.caller().principal, call.request_bytes(),
      [&call, &served](absl::Status status, std::unique_ptr<KvResult> result) {
        served = result != nullptr;
        call.waiter().Wake(std::move(status), std::move(result));
      });
  CAIRN_CO_RETURN_IF_ERROR(co_await call.waiter().Wait());
  if (!served) co_return co_await local(call);
  if (local == &ServeAuthenticate) co_return co_await ServeVerifiedLogin(call);
  if (RuleFor(call.method()).level == AccessLevel::kPermission) {  // The upstream has checked the keys.
    CAIRN_CO_RETURN_IF_ERROR(call.Authorize([](const auth::Rights& /*rights*/) { return true; }));
  }
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
