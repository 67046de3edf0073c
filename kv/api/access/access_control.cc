#include "kv/api/access/access_control.h"

#include <absl/time/clock.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <nlohmann/json.hpp>
#include <system_error>

#include "etcd/rpc.pb.h"
#include "kv/apply/authorize.h"
#include "kv/model/text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"
#include "raft/json/json.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxDescriptionBytes = 8 << 10;
constexpr std::size_t kMaxAuditedKeyBytes = 128;

UniqueFd OpenForAppend(const std::string& path) {
  return UniqueFd(::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600));
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path) {
  if (OpenForAppend(path).valid()) return std::unique_ptr<AuditLog>(new AuditLog(path));
  return absl::InvalidArgumentError(
      fmt::format("cannot open {}: {}", path, std::generic_category().message(errno)));
}

bool AuditLog::AdmitDenial() {
  const auto now = std::chrono::steady_clock::now();
  const absl::MutexLock lock(&mu_);
  if (now - second_began_ >= std::chrono::seconds(1)) {
    second_began_ = now;
    denials_ = 0;
  }
  return ++denials_ <= kDenialsPerSecond;
}

void AuditLog::Append(const Record& record) {
  if (record.denied && !AdmitDenial()) {
    ++dropped_;
    return;
  }
  using Json = nlohmann::ordered_json;
  const char* const failure = record.denied ? "denied" : "error";
  Json json = {{"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone())},
               {"method", record.method},
               {"user", record.user},
               {"address", record.address},
               {"result", record.result.ok() ? "ok" : failure}};
  if (!record.result.ok()) json["error"] = MessageOf(record.result);
  if (!record.key.empty()) json["key"] = EscapeInvalidUtf8(record.key.substr(0, kMaxAuditedKeyBytes));
  if (Json request = ParseJson<Json>(record.request); !request.is_discarded())
    json["request"] = std::move(request);
  const bool queued = writer_.Run([this, line = DumpJson(json, {.ascii = true}) + "\n"] {
    if (::write(OpenForAppend(path_).get(), line.data(), line.size()) != std::ssize(line)) ++dropped_;
  });
  if (!queued) ++dropped_;
}

std::string DescribeRequest(const MethodInfo& method, std::string_view bytes) {
  namespace protobuf = google::protobuf;
  const protobuf::MethodDescriptor* const descriptor =
      protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          fmt::format("{}.{}", method.service, method.name));
  if (descriptor == nullptr) return "";
  const std::unique_ptr<protobuf::Message> request(
      protobuf::MessageFactory::generated_factory()->GetPrototype(descriptor->input_type())->New());
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "";
  request->DiscardUnknownFields();
  for (const char* secret : {"password", "hashedPassword"}) {
    const protobuf::FieldDescriptor* const field = descriptor->input_type()->FindFieldByName(secret);
    if (field != nullptr) request->GetReflection()->ClearField(request.get(), field);
  }
  if (request->ByteSizeLong() > kMaxDescriptionBytes)
    return fmt::format(R"({{"omitted_bytes":{}}})", request->ByteSizeLong());
  protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  return protobuf::util::MessageToJsonString(*request, &json, options).ok() ? json : "";
}

namespace {

bool IsLeaseRenewal(const AccessRule& rule) { return rule.path == "/etcdserverpb.Lease/LeaseKeepAlive"; }

// Decides whether the caller may use a method under the given auth state. Access is denied by default: a
// method that is missing from the access table is denied even to root, and one that depends on keys but has
// no requirement is denied to all others, so that an omission cannot expose data. A read bypasses the log and
// depends on this check alone. A write is checked again when it is applied, because permissions may change
// before then.
absl::Status CheckAgainstState(const auth::State& state, const CallerIdentity& caller, AccessLevel level,
                               const Requirement& requirement) {
  if (!state.enabled || level == AccessLevel::kNothing || caller.exempt) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(caller.error);
  CAIRN_ASSIGN_OR_RETURN(const auth::Rights rights, auth::Rights::Of(state, caller.principal));
  if (level == AccessLevel::kUnlisted) return auth::PermissionDenied();
  if (level == AccessLevel::kUser || rights.unrestricted()) return absl::OkStatus();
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
  if (!context.metadata.token.empty()) return OwnerOf(context.metadata.token);
  const std::optional<std::string>& common_name = context.connection->common_name;
  if (!deps_.identify_by_certificate || !common_name) return {};
  if (common_name->empty()) return {.error = auth::PermissionDenied()};
  return {.principal = {.user = *common_name}};
}

AccessControl::AuthResult AccessControl::Authenticate(const CallContext& context) const {
  const MethodIndex method = context.method;
  const std::string_view token = context.metadata.token;
  const AccessRule& rule = RuleFor(method);
  if (!deps_.state) return {};
  if (rule.level == AccessLevel::kNothing)
    return {.caller = {.needs_first_token =
                           Methods()[method].name == "Authenticate" && NeedsFirstToken(context)}};
  if (deps_.anonymous_member_list && Methods()[method].name == "MemberList") return {};
  const std::shared_ptr<const auth::State> now = state();
  // A stream may outlive the enabling of auth.
  if (token.empty() && now->users.all().empty() && !rule.audited && !Methods()[method].is_served_as_stream())
    return {};

  AuthResult result{.caller = Identify(context)};
  // Also with a valid token, which its holder could omit.
  result.caller.exempt = deps_.anonymous_lease_renewal && IsLeaseRenewal(rule);
  if (result.caller.exempt) return result;
  const CallerIdentity& caller = result.caller;
  const bool user_suffices = rule.level == AccessLevel::kPermission || rule.level == AccessLevel::kPerWatch;
  const absl::Status status =
      CheckAgainstState(*now, caller, user_suffices ? AccessLevel::kUser : rule.level, nullptr);
  result.may_be_stale = !status.ok() || caller.principal.login_revision > now->revision ||
                        (!caller.error.ok() && deps_.tokens->MayBePending(token));
  result.login_pending = !status.ok() && deps_.tokens->MayBePending(token);
  if (rule.level != AccessLevel::kPerWatch) result.status = status;
  return result;
}

absl::Status AccessControl::AuthorizeHttp(std::string_view path, std::string_view authorization,
                                          std::string_view address) {
  const AccessRule& rule = RuleFor(Surface::kHttp, path);
  const CallerIdentity caller =
      deps_.state && !authorization.empty() ? OwnerOf(WithoutBearer(authorization)) : CallerIdentity();
  absl::Status status = Check(caller, rule.level);
  Record(rule, caller, address, status);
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

std::string AccessControl::DescribeForAudit(MethodIndex method, std::string_view request) const {
  if (deps_.audit_log == nullptr) return "";
  const MethodInfo& info = Methods()[method];
  return RuleFor(method).audited || info.service == services::kAuth ? DescribeRequest(info, request) : "";
}

void AccessControl::Record(const AccessRule& rule, const CallerIdentity& caller, std::string_view address,
                           const absl::Status& result, std::string_view request, std::string_view key) {
  const bool denied = !result.ok() && (auth::IsDenial(result) || result == auth::LoginFailed() ||
                                       result == auth::UserHasNoPassword());
  if (denied) ++denials_;
  if (denied && IsLeaseRenewal(rule) && auth::NeedsLogin(result)) ++unauthenticated_renewals_;
  if (deps_.audit_log == nullptr || !(denied || rule.audited)) return;
  deps_.audit_log->Append({.method = rule.path,
                           .user = caller.principal.user,
                           .address = address,
                           .request = request,
                           .result = result,
                           .denied = denied,
                           .key = key});
}

}  // namespace cairn::kv::api
