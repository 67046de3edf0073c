#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/password_job.h"
#include "kv/api/services/results.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::AuthenticateRequest;
using etcdserverpb::AuthenticateResponse;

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
  // The cache is read in the account's turn, so that every wrong guess still costs a hash.
  auto check = [password = request.password(), hash, cost, can_match = cost_of_hash.has_value(),
                digest = backend.matched_passwords->DigestOf(request.password(), hash),
                matched = backend.matched_passwords]() -> absl::StatusOr<std::string> {
    if (!can_match) {
      auth::HashPassword("", cost).IgnoreError();  // The response time must not tell which users exist.
      return auth::LoginFailed();
    }
    if (matched->Contains(digest)) return "";
    if (!auth::PasswordMatches(password, hash)) return auth::LoginFailed();
    matched->Add(digest);
    return "";
  };
  // With the hash: a new password must not wait for an abandoned check of the old one.
  return {.account = hash + " " + request.name(), .cost = cost, .run = std::move(check)};
}

// A JWT is valid by its signature; a simple token becomes valid when its digest is replicated.
Task IssueToken(UnaryCall& call, const Principal& principal) {
  std::string token;
  const auto issue = [&token, &principal](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(token, backend.deps.auth.tokens->Issue(principal, auth::Tokens::Time::Now()));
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

}  // namespace

Task ServeVerifiedLogin(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<AuthenticateRequest>());
  const Principal principal{.user = request->name(),
                            .login_revision = call.backend().access.state()->revision};
  co_return co_await IssueToken(call, principal);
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
  co_return co_await IssueToken(call, principal);
}

}  // namespace cairn::kv::api
