#include "kv/feature/etcd/takeover/migration_service.h"

#include <utility>

#include "kv/api/backend/header.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"

namespace cairn::kv::etcd::takeover {

cairn::v1::MigrationStatus MigrationStatusOf(const FollowState& state) {
  cairn::v1::MigrationStatus status;
  status.set_phase(static_cast<cairn::v1::MigrationStatus::Phase>(state.phase));
  status.set_source_cluster_id(state.source_cluster_id);
  status.set_source_revision(state.final_revision.value());
  status.set_attempt(state.attempt);
  status.set_failure(EscapeInvalidUtf8(state.failure));
  return status;
}

namespace {

api::Task ServeMigration(api::UnaryCall& call, const KvDatabase& database) {
  CAIRN_CO_RETURN_IF_ERROR(call.Parse<cairn::v1::MigrationRequest>().status());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const FollowState state = database.follow();
  const std::string_view method = call.method().name;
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
  api::FillHeader(call.backend(), call.backend().deps.reader.current_revision(), status);
  co_return call.Respond(status);
}

}  // namespace

// They only report until the data is loaded, so they need not wait for etcd's users.
void AddMigrationMethods(api::MethodTable& methods, const KvDatabase& database) {
  using enum api::AccessLevel;
  using enum api::Needs;
  const auto serve = [&database](api::UnaryCall& call) { return ServeMigration(call, database); };
  methods.Add({.path = "/cairn.v1.Migration/Status",
               .access = kRoot,
               .needs = kClients,
               .urgent = true,
               .allowed_at_start = true,
               .slow = true,
               .unary = serve});
  for (const char* const path : {"/cairn.v1.Migration/Cutover", "/cairn.v1.Migration/Abort"})
    methods.Add({.path = path,
                 .access = kRoot,
                 .needs = kClients,
                 .audited = true,
                 .urgent = true,
                 .slow = true,
                 .unary = serve});
}

}  // namespace cairn::kv::etcd::takeover
