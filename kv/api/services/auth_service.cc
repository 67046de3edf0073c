#include "kv/api/services/auth_service.h"

#include <absl/strings/escaping.h>

#include <string>

#include "cairn/command.pb.h"
#include "cairn/tokens.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "kv/auth/password_queue.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// Runs a bcrypt job for the call. Stores its result in `output` unless that is null.
Awaitable RunPasswordJob(UnaryCall& call, auth::PasswordQueue::Job job, std::string* output) {
  job.check_cancelled = [&call] {
    if (call.backend().stopping.load()) return errors::Stopped();
    return call.cancelled() ? RequestCanceled() : absl::OkStatus();
  };
  job.done = [&call, output](absl::StatusOr<std::string> result) {
    if (!result.ok()) return call.waiter().Wake(result.status());
    if (output != nullptr) *output = *std::move(result);
    call.waiter().Wake(absl::OkStatus());
  };
  call.backend().password_queue.Submit(std::move(job));
  return call.waiter().Wait();
}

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

// Only the hash of `password` is replicated.
Task Replicate(UnaryCall& call, AuthChange change, const std::string* password = nullptr) {
  if (password != nullptr) CAIRN_CO_RETURN_IF_ERROR(co_await HashPasswordInto(call, *password, change));
  const Awaitable applied = call.Propose(CommandKind::kAuthChange, change.SerializeAsString());
  CAIRN_CO_RETURN_IF_ERROR(co_await applied);
  co_return call.Respond(call.result());
}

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

using etcdserverpb::AuthenticateRequest;
using etcdserverpb::AuthenticateResponse;

// A cluster that has never had a user reports "not enabled" even without a quorum; clients ask on connect.
bool HasNoAuthAndNoLeader(const Backend& backend) {
  return !backend.HasUsedAuth() && !backend.deps.group.has_leader();
}

// Ignored while auth is disabled, and invalid afterwards, which makes the client log in.
constexpr const char* kTokenWithoutAuth = "auth-is-disabled";

absl::Status RespondWithToken(UnaryCall& call, std::string token) {
  AuthenticateResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  response.set_token(std::move(token));
  return call.Respond(response);
}

absl::Status RespondAsDisabled(UnaryCall& call) {
  // After etcd's error such a client would be locked out from `auth enable` until its restart.
  if (call.caller().needs_first_token) return RespondWithToken(call, kTokenWithoutAuth);
  return auth::NotEnabled();
}

// `hash` is empty for an unknown user.
auth::PasswordQueue::Job PasswordCheck(Backend& backend, const AuthenticateRequest& request,
                                       const std::string& hash) {
  const std::optional<int> cost_of_hash = auth::CostOfHash(hash);
  const int cost = cost_of_hash.value_or(backend.deps.auth.bcrypt_cost);
  // With the hash: a new password must not wait for an abandoned check of the old one.
  std::string account = hash + " " + request.name();
  // The cache is read in the account's turn, so that a guess waits for the hashes of the guesses before it.
  auto check = [password = request.password(), hash, cost, can_match = cost_of_hash.has_value(),
                digest = backend.checked_passwords->DigestOf(request.password(), account),
                checked = backend.checked_passwords]() -> absl::StatusOr<std::string> {
    std::optional<bool> matches = checked->Find(digest);
    if (!matches.has_value()) {
      // The response time must not tell which users exist.
      if (!can_match) auth::HashPassword("", cost).IgnoreError();
      matches = can_match && auth::PasswordMatches(password, hash);
      checked->Add(digest, *matches);
    }
    if (!*matches) return auth::LoginFailed();
    return "";
  };
  return {.account = std::move(account), .cost = cost, .run = std::move(check)};
}

// A JWT is valid by its signature; a simple token becomes valid when its digest is replicated.
Task IssueToken(UnaryCall& call, const Principal& principal, std::string_view password_hash) {
  std::string token;
  const auto issue = [&token, &principal, password_hash](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(
        token, backend.deps.auth.tokens->Issue(principal, password_hash, auth::Tokens::Time::Now()));
    v1::Login login;
    login.set_user(principal.user);
    login.set_revision(principal.login_revision);
    login.set_secret_digest(auth::Tokens::DigestOf(token));
    return ResultOf(login, Revision{0});
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().auth_worker, issue));
  if (call.backend().deps.auth.tokens->uses_jwt()) co_return RespondWithToken(call, token);

  const std::string body = Flatten(call.result().body);
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kLogin, body));
  CAIRN_CO_RETURN_IF_ERROR(call.CheckCancelled());
  if (!call.result().status.ok()) co_return call.result().status;
  CAIRN_CO_ASSIGN_OR_RETURN(const auto logged_in, DecodeBody<v1::LoggedIn>(call.result().body));
  co_return RespondWithToken(call, auth::Tokens::SimpleToken(token, logged_in.index()));
}

Task ServeAuthenticate(UnaryCall& call) {
  if (HasNoAuthAndNoLeader(call.backend())) co_return RespondAsDisabled(call);
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<AuthenticateRequest>());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());

  std::shared_ptr<const auth::State> state = call.backend().access.state();
  if (!state->enabled) co_return RespondAsDisabled(call);
  const auth::User* const user = state->users.Find(request->name());
  if (user != nullptr && user->password_hash.empty()) co_return auth::UserHasNoPassword();
  const Principal principal{.user = request->name(), .login_revision = state->revision};
  const std::string hash = user != nullptr ? user->password_hash : "";
  state.reset();  // The check may wait for a long time.

  const Awaitable checked = RunPasswordJob(call, PasswordCheck(call.backend(), *request, hash), nullptr);
  CAIRN_CO_RETURN_IF_ERROR(co_await checked);
  co_return co_await IssueToken(call, principal, hash);
}

Task ServeLogout(UnaryCall& call) {
  CAIRN_CO_RETURN_IF_ERROR(call.Parse<cairn::v1::LogoutRequest>().status());
  v1::Login logout;
  logout.set_user(call.caller().principal.user);
  logout.set_revision(call.caller().principal.login_revision);
  logout.set_ended_digest(auth::Tokens::SecretDigestOf(call.token()));
  cairn::v1::LogoutResponse response;
  if (!logout.ended_digest().empty() && logout.revision() != 0) {
    const std::string body = logout.SerializeAsString();
    CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kLogin, body));
    CAIRN_CO_RETURN_IF_ERROR(call.result().status);
    response.set_ended(true);
  }
  co_return call.Respond(ResultOf(response, call.backend().deps.reader.current_revision()));
}

template <class Request>
Task ReadAuthState(UnaryCall& call, absl::Status (*read)(UnaryCall&, const Request&, const auth::State&)) {
  CAIRN_CO_ASSIGN_OR_RETURN(const Request* request, call.Parse<Request>());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  co_return read(call, *request, *call.backend().access.state());
}

template <class Response>
absl::Status RespondWithHeader(UnaryCall& call, Response& response) {
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  return call.Respond(response);
}

absl::Status GetStatus(UnaryCall& call, const etcdserverpb::AuthStatusRequest& /*request*/,
                       const auth::State& state) {
  etcdserverpb::AuthStatusResponse response;
  response.set_enabled(state.enabled);
  response.set_authrevision(state.revision);
  return RespondWithHeader(call, response);
}

absl::Status GetUser(UnaryCall& call, const etcdserverpb::AuthUserGetRequest& request,
                     const auth::State& state) {
  CAIRN_RETURN_IF_ERROR(call.Authorize(
      [&request](const auth::Rights& rights) { return rights.user()->name == request.name(); }));
  const auth::User* const user = state.users.Find(request.name());
  if (user == nullptr) return auth::UserNotFound();
  etcdserverpb::AuthUserGetResponse response;
  for (const std::string& role : user->roles) response.add_roles(role);
  return RespondWithHeader(call, response);
}

absl::Status GetRole(UnaryCall& call, const etcdserverpb::AuthRoleGetRequest& request,
                     const auth::State& state) {
  CAIRN_RETURN_IF_ERROR(call.Authorize(
      [&request](const auth::Rights& rights) { return rights.user()->HasRole(request.role()); }));
  const auth::Role* const role = state.roles.Find(request.role());
  if (role == nullptr) return auth::RoleNotFound();
  etcdserverpb::AuthRoleGetResponse response;
  if (role->name == auth::kRoot) {
    *response.add_perm() = auth::ToProto(
        {.access = auth::Access::kReadWrite, .key = {}, .range_end = SharedKey(std::string(1, '\0'))});
  } else {
    for (const auth::Permission& permission : role->permissions)
      *response.add_perm() = auth::ToProto(permission);
  }
  return RespondWithHeader(call, response);
}

absl::Status ListUsers(UnaryCall& call, const etcdserverpb::AuthUserListRequest& /*request*/,
                       const auth::State& state) {
  CAIRN_RETURN_IF_ERROR(call.Authorize(nullptr));
  etcdserverpb::AuthUserListResponse response;
  for (const auto& user : state.users.all()) response.add_users(user->name);
  return RespondWithHeader(call, response);
}

absl::Status ListRoles(UnaryCall& call, const etcdserverpb::AuthRoleListRequest& /*request*/,
                       const auth::State& state) {
  CAIRN_RETURN_IF_ERROR(call.Authorize(nullptr));
  etcdserverpb::AuthRoleListResponse response;
  for (const auto& role : state.roles.all()) response.add_roles(role->name);
  return RespondWithHeader(call, response);
}

Task ServeAuthStatus(UnaryCall& call) {
  if (HasNoAuthAndNoLeader(call.backend())) return GetStatus(call, {}, {});
  return ReadAuthState(call, &GetStatus);
}

Task ServeUserGet(UnaryCall& call) { return ReadAuthState(call, &GetUser); }
Task ServeUserList(UnaryCall& call) { return ReadAuthState(call, &ListUsers); }
Task ServeRoleGet(UnaryCall& call) { return ReadAuthState(call, &GetRole); }
Task ServeRoleList(UnaryCall& call) { return ReadAuthState(call, &ListRoles); }

}  // namespace

Task ServeVerifiedLogin(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<AuthenticateRequest>());
  const Principal principal{.user = request->name(),
                            .login_revision = call.backend().access.state()->revision};
  co_return co_await IssueToken(call, principal, /*password_hash=*/{});
}

void AddAuthMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  const auto change = [&](const char* path, const char* route, Task (*serve)(UnaryCall&),
                          bool hashes = false) {
    methods.Add({.path = path,
                 .access = kRoot,
                 .needs = kData,
                 .json = {route},
                 .audited = true,
                 .slow = hashes,
                 .unary = serve});
  };
  const auto read = [&](const char* path, AccessLevel access, const char* route, Task (*serve)(UnaryCall&)) {
    methods.Add({.path = path, .access = access, .needs = kData, .json = {route}, .unary = serve});
  };
  change("/etcdserverpb.Auth/AuthEnable", "auth/enable", ServeAuthEnable);
  change("/etcdserverpb.Auth/AuthDisable", "auth/disable", ServeAuthDisable);
  change("/etcdserverpb.Auth/UserAdd", "auth/user/add", ServeUserAdd, /*hashes=*/true);
  change("/etcdserverpb.Auth/UserDelete", "auth/user/delete", ServeUserDelete);
  change("/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", ServeUserChangePassword,
         /*hashes=*/true);
  change("/etcdserverpb.Auth/UserGrantRole", "auth/user/grant", ServeUserGrantRole);
  change("/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke", ServeUserRevokeRole);
  change("/etcdserverpb.Auth/RoleAdd", "auth/role/add", ServeRoleAdd);
  change("/etcdserverpb.Auth/RoleDelete", "auth/role/delete", ServeRoleDelete);
  change("/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant", ServeRoleGrantPermission);
  change("/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke", ServeRoleRevokePermission);
  read("/etcdserverpb.Auth/AuthStatus", kNothing, "auth/status", ServeAuthStatus);
  read("/etcdserverpb.Auth/UserGet", kPermission, "auth/user/get", ServeUserGet);
  read("/etcdserverpb.Auth/UserList", kRoot, "auth/user/list", ServeUserList);
  read("/etcdserverpb.Auth/RoleGet", kPermission, "auth/role/get", ServeRoleGet);
  read("/etcdserverpb.Auth/RoleList", kRoot, "auth/role/list", ServeRoleList);
  methods.Add({.path = "/etcdserverpb.Auth/Authenticate",
               .access = kNothing,
               .needs = kClients,
               .json = {"auth/authenticate"},
               .slow = true,
               .unary = ServeAuthenticate});
  methods.Add({.path = "/cairn.v1.Tokens/Logout",
               .access = kUser,
               .needs = kData,
               .json = {"cairn/logout"},
               .unary = ServeLogout});
}

}  // namespace cairn::kv::api
