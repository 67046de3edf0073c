#include "kv/api/access/access_control.h"

#include <charconv>

#include "etcd/rpc.pb.h"
#include "kv/apply/authorize.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

bool IsLeaseRenewal(const Method& method) { return method.path == "/etcdserverpb.Lease/LeaseKeepAlive"; }

// Decides whether the caller may use a method under the given auth state. Access is denied by default: a
// method that depends on keys but has no requirement is denied to all but root, so that an omission cannot
// expose data. A read bypasses the log and depends on this check alone. A write is checked again when it is
// applied, because permissions may change before then.
absl::Status CheckAgainstState(const auth::State& state, const CallerIdentity& caller, AccessLevel level,
                               const Requirement& requirement) {
  if (!state.enabled || level == AccessLevel::kNothing || caller.exempt) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(caller.error);
  if (caller.HasLoggedOut()) return auth::InvalidToken();
  CAIRN_ASSIGN_OR_RETURN(const auth::Rights rights, auth::Rights::Of(state, caller.principal));

  if (level == AccessLevel::kUser || rights.unrestricted()) return absl::OkStatus();
  if (level == AccessLevel::kBackup || level == AccessLevel::kOnCall) {
    const bool has_right =
        rights.Has(level == AccessLevel::kBackup ? auth::kBackupRight : auth::kOnCallRight);
    return has_right ? absl::OkStatus() : auth::PermissionDenied();
  }
  if (level == AccessLevel::kRoot || !requirement) return auth::PermissionDenied();
  CAIRN_ASSIGN_OR_RETURN(const bool allowed, requirement(rights));
  return allowed ? absl::OkStatus() : auth::PermissionDenied();
}

// etcd's Go client up to late 3.4 releases. Its balancer does not compile with grpc-go 1.46 or later.
bool NeedsFirstToken(const CallContext& context) {
  constexpr std::string_view kGrpcGo = "grpc-go/1.";
  const std::string_view api = context.metadata.api_version;
  const std::string_view agent = context.metadata.user_agent;
  const std::size_t at = agent.find(kGrpcGo);
  if ((api != "3.3" && api != "3.4") || at == std::string_view::npos) return false;
  int minor = 0;
  std::from_chars(agent.data() + at + kGrpcGo.size(), agent.data() + agent.size(), minor);
  return minor < 46;
}

}  // namespace

Requirement ReadAccessTo(const etcdserverpb::RangeRequest& range) {
  return [keys = KeyRange::FromRequest(range.key(), range.range_end())](const auth::Rights& rights) {
    return rights.Allows(auth::Access::kRead, keys);
  };
}

CallerIdentity AccessControl::OwnerOf(std::string_view token) const {
  std::optional<Principal> principal = deps_.tokens->Find(token, *state(), auth::Tokens::Time::Now());
  return principal ? CallerIdentity{.principal = *std::move(principal)}
                   : CallerIdentity{.error = auth::InvalidToken()};
}

CallerIdentity AccessControl::Identify(const CallContext& context) const {
  if (const std::string_view token = context.metadata.token; !token.empty()) {
    CallerIdentity caller = OwnerOf(token);
    if (caller.error.ok() && context.method->is_served_as_stream())
      caller.logged_out = deps_.tokens->WatchLogout(token);
    return caller;
  }
  const std::optional<std::string>& name = context.connection->certificate;
  if (!deps_.identify_by_certificate || !name || context.connection->is_gateway) return {};
  if (name->empty()) return {.error = auth::PermissionDenied()};
  return {.principal = {.user = *name}};
}

AccessControl::AuthResult AccessControl::Authenticate(const CallContext& context) const {
  const Method& method = *context.method;
  const std::string_view token = context.metadata.token;

  if (!deps_.state) return {};
  if (method.access == AccessLevel::kNothing)
    return {.caller = {.needs_first_token = method.name == "Authenticate" && NeedsFirstToken(context)}};
  if (deps_.anonymous_member_list && method.name == "MemberList") return {};
  const std::shared_ptr<const auth::State> now = state();
  // A stream may outlive the enabling of auth.
  if (token.empty() && now->users.all().empty() && !method.audited && !method.is_served_as_stream())
    return {};

  AuthResult result{.caller = Identify(context)};
  // Also with a valid token, which its holder could omit.
  result.caller.exempt = deps_.anonymous_lease_renewal && IsLeaseRenewal(method);
  if (result.caller.exempt) return result;
  const CallerIdentity& caller = result.caller;
  const bool user_suffices =
      method.access == AccessLevel::kPermission || method.access == AccessLevel::kPerWatch;
  const absl::Status status = CheckAgainstState(
      *now, caller, user_suffices ? AccessLevel::kUser : AccessLevel{method.access}, nullptr);
  result.may_be_stale = !status.ok() || caller.principal.login_revision > now->revision ||
                        (!caller.error.ok() && deps_.tokens->MayBePending(token));
  result.login_pending = !status.ok() && deps_.tokens->MayBePending(token);
  if (method.access != AccessLevel::kPerWatch) result.status = status;
  return result;
}

absl::Status AccessControl::AuthorizeHttp(std::string_view path, AccessLevel level,
                                          std::string_view authorization, std::string_view address) {
  const CallerIdentity caller =
      deps_.state && !authorization.empty() ? OwnerOf(WithoutBearer(authorization)) : CallerIdentity();
  absl::Status status = Check(caller, level);
  Record(Method{.path = path, .access = level}, caller, {.address = address, .result = status});
  return status;
}

absl::Status AccessControl::Check(const CallerIdentity& caller, AccessLevel level,
                                  const Requirement& requirement) const {
  return CheckAgainstState(*state(), caller, level, requirement);
}

absl::StatusOr<bool> AccessControl::AllowsLease(const auth::Rights& rights, auth::Access access,
                                                LeaseId id) const {
  return rights.AllowsAll(access, [&](std::string_view from) { return deps_.seek_leased_key(id, from); });
}

Payload AccessControl::AsUser(const Principal& principal, Payload command) const {
  if (principal.user.empty()) return command;
  return kv::AsUser(*state(), principal, std::move(command));
}

std::string AccessControl::DescribeForAudit(const Method& method, std::string_view request) const {
  if (deps_.audit_log == nullptr) return "";
  return method.audited || method.service == services::kAuth ? DescribeRequest(method, request) : "";
}

void AccessControl::Record(const Method& method, const CallerIdentity& caller, AuditRecord record) {
  const absl::Status& result = record.result;
  record.denied = !result.ok() && (auth::IsDenial(result) || result == auth::LoginFailed() ||
                                   result == auth::UserHasNoPassword());
  if (record.denied) ++denials_;
  if (record.denied && IsLeaseRenewal(method) && auth::NeedsLogin(result)) ++unauthenticated_renewals_;
  if (deps_.audit_log == nullptr || !(record.denied || method.audited || !record.keys.empty())) return;
  record.method = method.path;
  record.user = caller.principal.user;
  deps_.audit_log->Append(record);
}

void AccessControl::Record(const CallContext& context, const CallerIdentity& caller, AuditRecord record) {
  record.address = context.connection->address;
  if (context.connection->certificate) record.certificate = *context.connection->certificate;
  Record(*context.method, caller, std::move(record));
}

}  // namespace cairn::kv::api
