#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/own_request.h"
#include "kv/api/services/password_job.h"
#include "kv/api/services/results.h"
#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::AuthenticateRequest;
using etcdserverpb::AuthenticateResponse;

// Ignored while auth is disabled, and invalid afterwards, which makes the client log in.
constexpr const char* kTokenWithoutAuth = "auth-is-disabled";

void RespondWithToken(UnaryCall& call, std::string token) {
  AuthenticateResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  response.set_token(std::move(token));
  call.Answer(response);
}

void RespondAsDisabled(UnaryCall& call) {
  // After etcd's error such a client would be locked out from `auth enable` until its restart.
  if (call.caller().needs_first_token) return RespondWithToken(call, kTokenWithoutAuth);
  call.Refuse(auth::NotEnabled());
}

void OnLoginApplied(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (!call.result().status.ok()) return call.Refuse(call.result().status);
  const auto logged_in = DecodeBody<v1::LoggedIn>(call.result().body);
  if (!logged_in.ok()) return call.Refuse(logged_in.status());
  RespondWithToken(
      call, auth::Tokens::SimpleToken(call.parsed<AuthenticateResponse>().token(), logged_in->index()));
}

void OnTokenIssued(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  if (call.backend().deps.auth.tokens->uses_jwt())
    return RespondWithToken(call, call.parsed<AuthenticateResponse>().token());
  call.ProposeMade(CommandKind::kLogin, Flatten(call.result().body), &OnLoginApplied);
}

void IssueToken(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  v1::Login login = call.parsed<v1::Login>();
  auto& issued = call.ReplaceParsed<AuthenticateResponse>();
  auto issue = [login = std::move(login), &issued](Backend& backend) mutable -> absl::StatusOr<KvResult> {
    const Principal principal{.user = login.user(), .login_revision = login.revision()};
    CAIRN_ASSIGN_OR_RETURN(*issued.mutable_token(),
                           backend.deps.auth.tokens->Issue(principal, auth::Tokens::Time::Now()));
    login.set_secret_digest(auth::Tokens::DigestOf(issued.token()));
    return ResultOf(login, Revision{0});
  };
  call.OnWorker(call.backend().auth_worker, std::move(issue), &OnTokenIssued);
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
    if (!auth::PasswordMatches(password, hash) && !Sabotaged("auth-any-password-matches"))
      return auth::LoginFailed();
    matched->Add(digest);
    return "";
  };
  // With the hash: a new password must not wait for an abandoned check of the old one.
  return {.account = hash + " " + request.name(), .cost = cost, .run = std::move(check)};
}

void LogIn(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  const std::shared_ptr<const auth::State> state = call.backend().access.state();
  if (!state->enabled) return RespondAsDisabled(call);
  const auto& request = call.parsed<AuthenticateRequest>();
  const auth::User* const user = state->users.Find(request.name());
  if (user != nullptr && user->password_hash.empty()) return call.Refuse(auth::UserHasNoPassword());
  auto& login = call.ReplaceParsed<v1::Login>();
  login.set_user(request.name());
  login.set_revision(state->revision);
  AfterPasswordJob(call, PasswordCheck(call.backend(), request, user != nullptr ? user->password_hash : ""),
                   nullptr, &IssueToken);
}

}  // namespace

void ServeAuthenticate(UnaryCall& call) {
  if (HasNoAuthAndNoLeader(call.backend())) return RespondAsDisabled(call);
  if (call.Parse<AuthenticateRequest>() != nullptr) call.AfterReadBarrier(&LogIn);
}

}  // namespace cairn::kv::api
