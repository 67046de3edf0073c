#include "kv/api/gateway/gateway.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "kv/api/gateway/gateway_json.h"
#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

constexpr std::array<std::string_view, 3> kPrefixes = {"/v3/", "/v3beta/", "/v3alpha/"};

struct GatewayRoute {
  std::string_view path;
  std::string_view service;
  std::string_view name;
};

constexpr auto kGatewayRoutes = std::to_array<GatewayRoute>({
    {"kv/range", services::kKv, "Range"},
    {"kv/put", services::kKv, "Put"},
    {"kv/deleterange", services::kKv, "DeleteRange"},
    {"kv/txn", services::kKv, "Txn"},
    {"kv/compaction", services::kKv, "Compact"},
    {"watch", "etcdserverpb.Watch", "Watch"},
    {"lease/grant", services::kLease, "LeaseGrant"},
    {"lease/revoke", services::kLease, "LeaseRevoke"},
    {"kv/lease/revoke", services::kLease, "LeaseRevoke"},
    {"lease/keepalive", services::kLease, "LeaseKeepAlive"},
    {"lease/timetolive", services::kLease, "LeaseTimeToLive"},
    {"kv/lease/timetolive", services::kLease, "LeaseTimeToLive"},
    {"lease/leases", services::kLease, "LeaseLeases"},
    {"kv/lease/leases", services::kLease, "LeaseLeases"},
    {"cluster/member/add", services::kCluster, "MemberAdd"},
    {"cluster/member/remove", services::kCluster, "MemberRemove"},
    {"cluster/member/update", services::kCluster, "MemberUpdate"},
    {"cluster/member/list", services::kCluster, "MemberList"},
    {"cluster/member/promote", services::kCluster, "MemberPromote"},
    {"maintenance/alarm", services::kMaintenance, "Alarm"},
    {"maintenance/status", services::kMaintenance, "Status"},
    {"maintenance/defragment", services::kMaintenance, "Defragment"},
    {"maintenance/hash", services::kMaintenance, "Hash"},
    {"maintenance/hashkv", services::kMaintenance, "HashKV"},
    {"maintenance/snapshot", services::kMaintenance, "Snapshot"},
    {"maintenance/transfer-leadership", services::kMaintenance, "MoveLeader"},
    {"maintenance/downgrade", services::kMaintenance, "Downgrade"},
    {"cairn/diagnose", services::kDiagnosis, "Diagnose"},
    {"cairn/slow-requests", services::kDiagnosis, "SlowRequests"},
    {"cairn/history/resolve", services::kHistory, "Resolve"},
    {"cairn/history/changes", services::kHistory, "Changes"},
    {"cairn/prefix-sizes", services::kSpace, "PrefixSizes"},
    {"cairn/logout", services::kTokens, "Logout"},
    {"auth/enable", services::kAuth, "AuthEnable"},
    {"auth/disable", services::kAuth, "AuthDisable"},
    {"auth/status", services::kAuth, "AuthStatus"},
    {"auth/authenticate", services::kAuth, "Authenticate"},
    {"auth/user/add", services::kAuth, "UserAdd"},
    {"auth/user/get", services::kAuth, "UserGet"},
    {"auth/user/list", services::kAuth, "UserList"},
    {"auth/user/delete", services::kAuth, "UserDelete"},
    {"auth/user/changepw", services::kAuth, "UserChangePassword"},
    {"auth/user/grant", services::kAuth, "UserGrantRole"},
    {"auth/user/revoke", services::kAuth, "UserRevokeRole"},
    {"auth/role/add", services::kAuth, "RoleAdd"},
    {"auth/role/get", services::kAuth, "RoleGet"},
    {"auth/role/list", services::kAuth, "RoleList"},
    {"auth/role/delete", services::kAuth, "RoleDelete"},
    {"auth/role/grant", services::kAuth, "RoleGrantPermission"},
    {"auth/role/revoke", services::kAuth, "RoleRevokePermission"},
    {"lock/lock", services::kLock, "Lock"},
    {"lock/unlock", services::kLock, "Unlock"},
    {"election/campaign", services::kElection, "Campaign"},
    {"election/proclaim", services::kElection, "Proclaim"},
    {"election/leader", services::kElection, "Leader"},
    {"election/observe", services::kElection, "Observe"},
    {"election/resign", services::kElection, "Resign"},
});

// The part below the prefix.
std::optional<std::string_view> BelowPrefix(std::string_view path) {
  for (const std::string_view prefix : kPrefixes) {
    if (path.starts_with(prefix)) return path.substr(prefix.size());
  }
  return std::nullopt;
}

}  // namespace

bool IsGatewayPath(std::string_view path) { return BelowPrefix(path).has_value(); }

std::optional<MethodIndex> FindGatewayMethod(std::string_view path) {
  static const auto* const by_path = [] {
    auto* map = new std::unordered_map<std::string_view, MethodIndex>;
    for (const GatewayRoute& route : kGatewayRoutes)
      map->emplace(route.path, MethodNamed(route.service, route.name));
    return map;
  }();
  const std::optional<std::string_view> below = BelowPrefix(path);
  if (!below) return std::nullopt;
  const auto found = by_path->find(*below);
  if (found == by_path->end()) return std::nullopt;
  return found->second;
}

namespace {

void RespondError(const HttpExchange& exchange, const absl::Status& status) {
  exchange.Respond({.status = HttpStatusOf(status.code()),
                    .content_type = "application/json",
                    .body = ErrorJson(status),
                    .headers = {}});
}

ClientMetadata MetadataOf(const HttpRequest& request) {
  constexpr std::string_view kPrefix = "grpc-metadata-";
  constexpr std::array<std::string_view, 5> kNames = {"authorization", "token", "hasleader",
                                                      "client-api-version", "traceparent"};
  ClientMetadata metadata;
  for (const auto& [header, value] : request.headers) {
    std::string_view name = header;
    if (name.starts_with(kPrefix)) {
      name.remove_prefix(kPrefix.size());
    } else if (name != "authorization" && name != "traceparent") {
      continue;
    }
    if (std::ranges::contains(kNames, name)) metadata.Set(name, value);
  }
  return metadata;
}

absl::Status CheckAdmission(const HttpBody& body, const HttpRequest& request, const Backend& backend) {
  if (backend.stopping.load()) return errors::Stopped();
  if (!body.too_large) return absl::OkStatus();
  return MessageTooLarge(request.body_bytes, backend.options.receive_limit());
}

}  // namespace

bool Gateway::StreamsBody(const HttpRequest& request) {
  const std::optional<MethodIndex> method = FindGatewayMethod(request.path);
  return method && Methods()[*method].type == RpcType::kBidiStream;
}

void Gateway::Handle(const HttpRequest& request, HttpBody body, const HttpExchange& exchange) {
  const std::optional<MethodIndex> method = FindGatewayMethod(request.path);
  if (!method) return exchange.Respond({.status = 404, .body = "Not Found\n", .headers = {}});
  if (request.method != "POST") {
    return exchange.Respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "POST"}}});
  }
  const absl::Status rejection = CheckAdmission(body, request, poller_.backend());
  if (!rejection.ok()) return RespondError(exchange, rejection);
  const GatewayCall::Id id = next_id_++;
  CallContext context{.method = *method,
                      .connection = ClientConnection::Make(request.client),
                      .metadata = MetadataOf(request)};
  context.connection->certificate = request.certificate;
  context.connection->is_gateway = true;
  SharedLimit::Share share = poller_.backend().limits.json_calls.TryTake(context.connection->HolderOf(""), 1,
                                                                         Methods()[*method].priority());
  if (share == nullptr) return RespondError(exchange, errors::TooManyRequests());
  GatewayCall::Request started{.context = std::move(context),
                               .body = std::move(body),
                               .websocket = request.websocket,
                               .open_body = request.open_body,
                               .exchange = exchange,
                               .share = std::move(share)};
  inbox_->Push([this, id, started = std::move(started)]() mutable {
    auto call = std::make_unique<GatewayCall>(static_cast<Host&>(*this), id, std::move(started));
    calls_.emplace(id, std::move(call)).first->second->Start();
  });
  // After the push, so that the call exists when a disconnect cancels it.
  exchange.TakeOver([this, id] { Post(id, [](GatewayCall& call) { call.Abort(RequestCanceled()); }); });
}

void Gateway::Post(GatewayCall::Id id, absl::AnyInvocable<void(GatewayCall&)> job) {
  inbox_->Push([this, id, job = std::move(job)]() mutable {
    if (const auto found = calls_.find(id); found != calls_.end()) job(*found->second);
  });
}

void Gateway::DestroyCall(GatewayCall::Id id) { calls_.erase(id); }

void Gateway::Stop() {
  poller_.Call([this] {
    while (!calls_.empty()) calls_.begin()->second->Abort(errors::Stopped());
  });
}

}  // namespace cairn::kv::api
