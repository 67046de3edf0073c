#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// etcdserverpb.Auth.

// A cluster that has never had a user reports "not enabled" even without a quorum; clients ask on connect.
inline bool HasNoAuthAndNoLeader(const Backend& backend) {
  return !backend.HasUsedAuth() && !backend.deps.group.has_leader();
}

Task ServeAuthenticate(UnaryCall& call);
Task ServeLogout(UnaryCall& call);
Task ServeVerifiedLogin(UnaryCall& call);  // The followed etcd has checked the password.

Task ServeAuthStatus(UnaryCall& call);
Task ServeUserGet(UnaryCall& call);
Task ServeUserList(UnaryCall& call);
Task ServeRoleGet(UnaryCall& call);
Task ServeRoleList(UnaryCall& call);

Task ServeAuthEnable(UnaryCall& call);
Task ServeAuthDisable(UnaryCall& call);
Task ServeUserAdd(UnaryCall& call);
Task ServeUserDelete(UnaryCall& call);
Task ServeUserChangePassword(UnaryCall& call);
Task ServeUserGrantRole(UnaryCall& call);
Task ServeUserRevokeRole(UnaryCall& call);
Task ServeRoleAdd(UnaryCall& call);
Task ServeRoleDelete(UnaryCall& call);
Task ServeRoleGrantPermission(UnaryCall& call);
Task ServeRoleRevokePermission(UnaryCall& call);

}  // namespace cairn::kv::api
