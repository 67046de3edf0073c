#include "kv/apply/request.h"
#include "kv/auth/change.h"
#include "kv/auth/errors.h"
#include "kv/auth/rights.h"

namespace cairn::kv {
namespace {

std::unique_ptr<KvResult> UndecodableAuthCommand(const ApplyContext& context) {
  return RejectedResult(context,
                        absl::InvalidArgumentError("the body of the auth command cannot be decoded"));
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyAsUser(ApplyContext& context, std::string_view body) {
  std::optional<UserCommand> wrapped = DecodeAsUser(body);
  if (!wrapped) return UndecodableAuthCommand(context);
  context.principal = std::move(wrapped->principal);
  return DispatchCommand(context, wrapped->command);
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyAuthChange(ApplyContext& context, std::string_view body) {
  const auto change = ParseBody<v1::AuthChange>(body);
  if (!change) return UndecodableAuthCommand(context);
  absl::StatusOr<auth::State> after = auth::StateAfter(context.writer.auth(), *change);
  if (!after.ok()) return RejectedResult(context, after.status());
  if (auth::Restricts(context.writer.auth(), *change)) context.auth_effects.access_restricted = true;
  context.writer.SetAuth(*std::move(after));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyLogin(ApplyContext& context, std::string_view body) {
  const auto login = ParseBody<v1::Login>(body);
  if (!login || login->revision() == 0) return UndecodableAuthCommand(context);
  if (!context.writer.auth().enabled) return RejectedResult(context, auth::NotEnabled());
  Principal principal{.user = login->user(), .login_revision = login->revision()};
  // The password may have changed while bcrypt ran.
  if (!auth::Rights::Of(context.writer.auth(), principal).ok())
    return RejectedResult(context, auth::LoginFailed());
  context.auth_effects.logins.push_back({.entry = {.term = context.term, .index = context.index},
                                         .secret_digest = login->secret_digest(),
                                         .principal = std::move(principal),
                                         .ended_digest = login->ended_digest()});
  MessageWriter out(context.pin_bytes);
  out.Int(v1::LoggedIn::kIndexFieldNumber, static_cast<std::int64_t>(context.index.value()));
  return FinishResult(context, std::move(out));
}

}  // namespace cairn::kv
