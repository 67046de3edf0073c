#include <absl/strings/escaping.h>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/password_job.h"
#include "kv/api/services/raise_version.h"
#include "kv/api/services/results.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using v1::AuthChange;

AuthChange NewChange(AuthChange::Kind kind, const std::string& user, const std::string& role) {
  AuthChange change;
  change.set_kind(kind);
  change.set_user(user);
  change.set_role(role);
  return change;
}

Awaitable HashPasswordInto(UnaryCall& call, const std::string& password, AuthChange& change) {
  const int cost = call.backend().deps.auth.bcrypt_cost;
  const auto hash = [password, cost] { return auth::HashPassword(password, cost); };
  return RunPasswordJob(call, {.account = "new " + change.user(), .cost = cost, .run = hash},
                        change.mutable_password_hash());
}

bool ClusterHasAuth(UnaryCall& call) {
  return call.backend().deps.cluster.version() >= kClusterVersionWithAuth;
}

// Only the hash of `password` is replicated.
Task Replicate(UnaryCall& call, AuthChange change, const std::string* password = nullptr) {
  if (password != nullptr) CAIRN_CO_RETURN_IF_ERROR(co_await HashPasswordInto(call, *password, change));
  if (!ClusterHasAuth(call)) CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());  // This member may lag.
  if (!ClusterHasAuth(call)) {
    // Raising the version rules out older binaries, so a change that fails or does nothing must not raise it.
    const auth::State initial;
    CAIRN_CO_ASSIGN_OR_RETURN(const auth::State after, auth::StateAfter(initial, change));
    if (after.revision == initial.revision)
      co_return call.Respond(call.backend().deps.reader.current_revision(), {});
    CAIRN_CO_RETURN_IF_ERROR(co_await RaiseClusterVersion(call, kClusterVersionWithAuth));
  }
  const Awaitable applied = call.Propose(CommandKind::kAuthChange, change.SerializeAsString());
  CAIRN_CO_RETURN_IF_ERROR(co_await applied);
  co_return call.Respond(call.result());
}

}  // namespace

Task ServeAuthEnable(UnaryCall& call) {
  CAIRN_RETURN_IF_ERROR(call.Parse<etcdserverpb::AuthEnableRequest>().status());
  CAIRN_RETURN_IF_ERROR(call.backend().deps.cluster.allows_auth);
  return Replicate(call, NewChange(AuthChange::ENABLE, "", ""));
}

Task ServeAuthDisable(UnaryCall& call) {
  CAIRN_RETURN_IF_ERROR(call.Parse<etcdserverpb::AuthDisableRequest>().status());
  return Replicate(call, NewChange(AuthChange::DISABLE, "", ""));
}

Task ServeUserAdd(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthUserAddRequest>());
  AuthChange change = NewChange(AuthChange::ADD_USER, request->name(), "");
  if (request->options().no_password()) return Replicate(call, std::move(change));
  return Replicate(call, std::move(change), &request->password());
}

Task ServeUserChangePassword(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthUserChangePasswordRequest>());
  AuthChange change = NewChange(AuthChange::CHANGE_PASSWORD, request->name(), "");
  if (!request->password().empty()) return Replicate(call, std::move(change), &request->password());
  if (request->hashedpassword().empty()) {
    change.set_password_hash(std::string(auth::kLockedPassword));  // As etcd 3.5 and later.
  } else if (!absl::Base64Unescape(request->hashedpassword(), change.mutable_password_hash()) ||
             !auth::CostOfHash(change.password_hash())) {
    return absl::InvalidArgumentError("auth: hashedPassword is not a bcrypt hash in base64");
  }
  return Replicate(call, std::move(change));
}

Task ServeUserDelete(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthUserDeleteRequest>());
  return Replicate(call, NewChange(AuthChange::DELETE_USER, request->name(), ""));
}

Task ServeUserGrantRole(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthUserGrantRoleRequest>());
  return Replicate(call, NewChange(AuthChange::GRANT_ROLE, request->user(), request->role()));
}

Task ServeUserRevokeRole(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthUserRevokeRoleRequest>());
  return Replicate(call, NewChange(AuthChange::REVOKE_ROLE, request->name(), request->role()));
}

Task ServeRoleAdd(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthRoleAddRequest>());
  return Replicate(call, NewChange(AuthChange::ADD_ROLE, "", request->name()));
}

Task ServeRoleDelete(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthRoleDeleteRequest>());
  return Replicate(call, NewChange(AuthChange::DELETE_ROLE, "", request->role()));
}

Task ServeRoleGrantPermission(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthRoleGrantPermissionRequest>());
  AuthChange change = NewChange(AuthChange::GRANT_PERMISSION, "", request->name());
  if (request->has_perm()) *change.mutable_permission() = request->perm();
  return Replicate(call, std::move(change));
}

Task ServeRoleRevokePermission(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AuthRoleRevokePermissionRequest>());
  AuthChange change = NewChange(AuthChange::REVOKE_PERMISSION, "", request->role());
  change.mutable_permission()->set_key(request->key());
  change.mutable_permission()->set_range_end(request->range_end());
  return Replicate(call, std::move(change));
}

}  // namespace cairn::kv::api
