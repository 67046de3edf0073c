#include <absl/strings/escaping.h>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/password_job.h"
#include "kv/api/services/results.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using v1::AuthChange;

// From here on the call's parsed request is the change, which has no plaintext password.
AuthChange& NewChange(UnaryCall& call, AuthChange::Kind kind, const std::string& user,
                      const std::string& role) {
  auto& change = call.ReplaceParsed<AuthChange>();
  change.set_kind(kind);
  change.set_user(user);
  change.set_role(role);
  return change;
}

void ProposeChange(UnaryCall& call) {
  call.ProposeMade(CommandKind::kAuthChange, call.parsed<AuthChange>().SerializeAsString(), &AnswerProposed);
}

void RaiseVersionThenPropose(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  v1::RaiseClusterVersion raise;
  raise.set_version(kClusterVersionWithAuth);
  call.ProposeBeside(CommandKind::kRaiseClusterVersion, raise.SerializeAsString(), [](UnaryCall& raised) {
    if (!raised.RefusedAfterWait()) ProposeChange(raised);
  });
}

bool ClusterHasAuth(UnaryCall& call) {
  return call.backend().deps.cluster_version() >= kClusterVersionWithAuth;
}

// Raising the version ends the way back to older binaries, so a change that fails or does nothing must not.
void ReplicateFirstChange(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (ClusterHasAuth(call)) return ProposeChange(call);
  const auth::State initial;
  const absl::StatusOr<auth::State> after = auth::StateAfter(initial, call.parsed<AuthChange>());
  if (!after.ok()) return call.Refuse(after.status());
  if (after->revision == initial.revision)
    return call.Answer(call.backend().deps.reader.current_revision(), {});
  const auto ask_members = [](Backend& backend) -> absl::StatusOr<KvResult> {
    if (backend.deps.check_members_support)
      CAIRN_RETURN_IF_ERROR(backend.deps.check_members_support(kClusterVersionWithAuth));
    return KvResult();
  };
  call.OnWorker(call.backend().auth_worker, ask_members, &RaiseVersionThenPropose);
}

void Replicate(UnaryCall& call) {
  if (ClusterHasAuth(call)) return ProposeChange(call);
  call.AfterReadBarrier(&ReplicateFirstChange);
}

void HashThenReplicate(UnaryCall& call, const std::string& password, AuthChange& change) {
  const int cost = call.backend().deps.auth.bcrypt_cost;
  const auto hash = [password, cost] { return auth::HashPassword(password, cost); };
  AfterPasswordJob(call, {.account = "new " + change.user(), .cost = cost, .run = hash},
                   change.mutable_password_hash(), [](UnaryCall& hashed) {
                     if (!hashed.RefusedAfterWait()) Replicate(hashed);
                   });
}

}  // namespace

void ServeAuthEnable(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthEnableRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::ENABLE, "", "");
  Replicate(call);
}

void ServeAuthDisable(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthDisableRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::DISABLE, "", "");
  Replicate(call);
}

void ServeUserAdd(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthUserAddRequest>();
  if (request == nullptr) return;
  AuthChange& change = NewChange(call, AuthChange::ADD_USER, request->name(), "");
  if (request->options().no_password()) return Replicate(call);
  HashThenReplicate(call, request->password(), change);
}

void ServeUserChangePassword(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthUserChangePasswordRequest>();
  if (request == nullptr) return;
  AuthChange& change = NewChange(call, AuthChange::CHANGE_PASSWORD, request->name(), "");
  if (!request->password().empty()) return HashThenReplicate(call, request->password(), change);
  if (request->hashedpassword().empty()) {
    change.set_password_hash(std::string(auth::kLockedPassword));  // As etcd 3.5 and later.
  } else if (!absl::Base64Unescape(request->hashedpassword(), change.mutable_password_hash()) ||
             !auth::CostOfHash(change.password_hash())) {
    return call.Refuse(absl::InvalidArgumentError("auth: hashedPassword is not a bcrypt hash in base64"));
  }
  Replicate(call);
}

void ServeUserDelete(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthUserDeleteRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::DELETE_USER, request->name(), "");
  Replicate(call);
}

void ServeUserGrantRole(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthUserGrantRoleRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::GRANT_ROLE, request->user(), request->role());
  Replicate(call);
}

void ServeUserRevokeRole(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthUserRevokeRoleRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::REVOKE_ROLE, request->name(), request->role());
  Replicate(call);
}

void ServeRoleAdd(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthRoleAddRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::ADD_ROLE, "", request->name());
  Replicate(call);
}

void ServeRoleDelete(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthRoleDeleteRequest>();
  if (request == nullptr) return;
  NewChange(call, AuthChange::DELETE_ROLE, "", request->role());
  Replicate(call);
}

void ServeRoleGrantPermission(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthRoleGrantPermissionRequest>();
  if (request == nullptr) return;
  AuthChange& change = NewChange(call, AuthChange::GRANT_PERMISSION, "", request->name());
  if (request->has_perm()) *change.mutable_permission() = request->perm();
  Replicate(call);
}

void ServeRoleRevokePermission(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AuthRoleRevokePermissionRequest>();
  if (request == nullptr) return;
  AuthChange& change = NewChange(call, AuthChange::REVOKE_PERMISSION, "", request->role());
  change.mutable_permission()->set_key(request->key());
  change.mutable_permission()->set_range_end(request->range_end());
  Replicate(call);
}

}  // namespace cairn::kv::api
