#include "kv/api/gateway/gateway_paths.h"

#include <array>
#include <unordered_map>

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

}  // namespace cairn::kv::api
