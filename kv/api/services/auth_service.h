#pragma once

#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// etcdserverpb.Auth.

// A cluster that has never had a user says "not enabled" without a quorum, too: clients ask when they
// connect.
inline bool HasNoAuthAndNoLeader(const Backend& backend) {
  return backend.deps.cluster_version() < kClusterVersionWithAuth && !backend.deps.group.has_leader();
}

void ServeAuthenticate(UnaryCall& call);  // auth_login.cc

// auth_reads.cc
void ServeAuthStatus(UnaryCall& call);
void ServeUserGet(UnaryCall& call);
void ServeUserList(UnaryCall& call);
void ServeRoleGet(UnaryCall& call);
void ServeRoleList(UnaryCall& call);

// auth_changes.cc
void ServeAuthEnable(UnaryCall& call);
void ServeAuthDisable(UnaryCall& call);
void ServeUserAdd(UnaryCall& call);
void ServeUserDelete(UnaryCall& call);
void ServeUserChangePassword(UnaryCall& call);
void ServeUserGrantRole(UnaryCall& call);
void ServeUserRevokeRole(UnaryCall& call);
void ServeRoleAdd(UnaryCall& call);
void ServeRoleDelete(UnaryCall& call);
void ServeRoleGrantPermission(UnaryCall& call);
void ServeRoleRevokePermission(UnaryCall& call);

}  // namespace cairn::kv::api
