#include "etcd/rpc.pb.h"
#include "kv/api/rpc/header.h"
#include "kv/api/rpc/results.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/own_request.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::AuthenticateRequest;
using etcdserverpb::AuthenticateResponse;

absl::Status CheckPassword(const auth::State& state, const AuthenticateRequest& request, int cost) {
  const auth::User* const user = state.users.Find(request.name());
  if (user == nullptr) {
    auth::HashPassword("", cost).IgnoreError();  // The response time must not tell which users exist.
    return auth::LoginFailed();
  }
  if (user->password_hash.empty()) return auth::UserHasNoPassword();
  const bool matches = auth::PasswordMatches(request.password(), user->password_hash);
  return matches || Sabotaged("auth-any-password-matches") ? absl::OkStatus() : auth::LoginFailed();
}

void RespondWithToken(UnaryCall& call, std::string token) {
  AuthenticateResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  response.set_token(std::move(token));
  call.Answer(response);
}

void OnLoginApplied(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (!call.result().status.ok()) return call.Refuse(call.result().status);
  const auto logged_in = DecodeBody<v1::LoggedIn>(call.result().body);
  if (!logged_in.ok()) return call.Refuse(logged_in.status());
  RespondWithToken(
      call, auth::Tokens::SimpleToken(call.parsed<AuthenticateResponse>().token(), logged_in->index()));
}

void OnPasswordChecked(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (call.backend().deps.auth.tokens->uses_jwt())
    return RespondWithToken(call, call.parsed<AuthenticateResponse>().token());
  call.ProposeMade(CommandKind::kLogin, Flatten(call.result().body), &OnLoginApplied);
}

void LogIn(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (!call.backend().access.state()->enabled) return call.Refuse(auth::NotEnabled());
  const auto& request = call.parsed<AuthenticateRequest>();
  auto& issued = call.ReplaceParsed<AuthenticateResponse>();
  const auto check = [&request, &issued](Backend& backend) -> absl::StatusOr<KvResult> {
    const std::shared_ptr<const auth::State> state = backend.access.state();
    if (!state->enabled) return auth::NotEnabled();
    CAIRN_RETURN_IF_ERROR(CheckPassword(*state, request, backend.deps.auth.bcrypt_cost));
    const Principal principal{.user = request.name(), .login_revision = state->revision};
    CAIRN_ASSIGN_OR_RETURN(*issued.mutable_token(),
                           backend.deps.auth.tokens->Issue(principal, auth::Tokens::Time::Now()));
    v1::Login login;
    login.set_user(principal.user);
    login.set_revision(principal.login_revision);
    login.set_secret_digest(auth::Tokens::DigestOf(issued.token()));
    return ResultOf(login, Revision{0});
  };
  call.OnWorker(call.backend().password_worker, check, &OnPasswordChecked);
}

}  // namespace

void ServeAuthenticate(UnaryCall& call) {
  if (HasNoAuthAndNoLeader(call.backend())) return call.Refuse(auth::NotEnabled());
  if (call.Parse<AuthenticateRequest>() != nullptr) call.AfterReadBarrier(&LogIn);
}

}  // namespace cairn::kv::api
