#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/results.h"
#include "kv/auth/change.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

template <class Request, void (*Read)(UnaryCall&, const Request&, const auth::State&)>
void ReadAuthState(UnaryCall& call) {
  if (call.Parse<Request>() == nullptr) return;
  call.AfterReadBarrier([](UnaryCall& waited) {
    if (!waited.RefusedAfterWait()) Read(waited, waited.parsed<Request>(), *waited.backend().access.state());
  });
}

template <class Response>
void RespondWithHeader(UnaryCall& call, Response& response) {
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  call.Answer(response);
}

void GetStatus(UnaryCall& call, const etcdserverpb::AuthStatusRequest& /*request*/,
               const auth::State& state) {
  etcdserverpb::AuthStatusResponse response;
  response.set_enabled(state.enabled);
  response.set_authrevision(state.revision);
  RespondWithHeader(call, response);
}

void GetUser(UnaryCall& call, const etcdserverpb::AuthUserGetRequest& request, const auth::State& state) {
  if (call.Denied([&request](const auth::Rights& rights) { return rights.user()->name == request.name(); }))
    return;
  const auth::User* const user = state.users.Find(request.name());
  if (user == nullptr) return call.Refuse(auth::UserNotFound());
  etcdserverpb::AuthUserGetResponse response;
  for (const std::string& role : user->roles) response.add_roles(role);
  RespondWithHeader(call, response);
}

void GetRole(UnaryCall& call, const etcdserverpb::AuthRoleGetRequest& request, const auth::State& state) {
  if (call.Denied([&request](const auth::Rights& rights) { return rights.user()->HasRole(request.role()); }))
    return;
  const auth::Role* const role = state.roles.Find(request.role());
  if (role == nullptr) return call.Refuse(auth::RoleNotFound());
  etcdserverpb::AuthRoleGetResponse response;
  if (role->name == auth::kRoot) {
    *response.add_perm() =
        auth::ToProto({.access = auth::Access::kReadWrite, .key = "", .range_end = std::string(1, '\0')});
  } else {
    for (const auth::Permission& permission : role->permissions)
      *response.add_perm() = auth::ToProto(permission);
  }
  RespondWithHeader(call, response);
}

void ListUsers(UnaryCall& call, const etcdserverpb::AuthUserListRequest& /*request*/,
               const auth::State& state) {
  if (call.Denied(nullptr)) return;
  etcdserverpb::AuthUserListResponse response;
  for (const auto& user : state.users.all()) response.add_users(user->name);
  RespondWithHeader(call, response);
}

void ListRoles(UnaryCall& call, const etcdserverpb::AuthRoleListRequest& /*request*/,
               const auth::State& state) {
  if (call.Denied(nullptr)) return;
  etcdserverpb::AuthRoleListResponse response;
  for (const auto& role : state.roles.all()) response.add_roles(role->name);
  RespondWithHeader(call, response);
}

}  // namespace

void ServeAuthStatus(UnaryCall& call) {
  if (HasNoAuthAndNoLeader(call.backend())) return GetStatus(call, {}, {});
  ReadAuthState<etcdserverpb::AuthStatusRequest, GetStatus>(call);
}

void ServeUserGet(UnaryCall& call) { ReadAuthState<etcdserverpb::AuthUserGetRequest, GetUser>(call); }
void ServeUserList(UnaryCall& call) { ReadAuthState<etcdserverpb::AuthUserListRequest, ListUsers>(call); }
void ServeRoleGet(UnaryCall& call) { ReadAuthState<etcdserverpb::AuthRoleGetRequest, GetRole>(call); }
void ServeRoleList(UnaryCall& call) { ReadAuthState<etcdserverpb::AuthRoleListRequest, ListRoles>(call); }

}  // namespace cairn::kv::api
