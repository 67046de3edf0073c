#include "kv/api/protocol/methods.h"

#include <algorithm>
#include <unordered_map>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kHealth = "grpc.health.v1.Health";

constexpr std::array<MethodInfo, kMethods> kTable = {{
    {.service = services::kKv, .name = "Range", .allowed_on_learner = true, .reads = true},
    {.service = services::kKv,
     .name = "RangeStream",
     .type = RpcType::kServerStream,
     .reads = true,
     .on_drain = OnDrain::kFinishes},
    {.service = services::kKv, .name = "Put", .in_session = true},
    {.service = services::kKv, .name = "DeleteRange", .in_session = true},
    {.service = services::kKv, .name = "Txn", .in_session = true},
    {.service = services::kKv, .name = "Compact", .in_session = true},
    {"etcdserverpb.Watch", "Watch", RpcType::kBidiStream},
    {.service = services::kLease, .name = "LeaseGrant", .in_session = true},
    {.service = services::kLease, .name = "LeaseRevoke", .in_session = true},
    {.service = services::kLease,
     .name = "LeaseKeepAlive",
     .type = RpcType::kBidiStream,
     .urgent = true,
     .forwarded_when_stalled = true,
     .on_drain = OnDrain::kFinishesIfShort},
    {.service = services::kLease, .name = "LeaseTimeToLive", .reads = true},
    {.service = services::kLease, .name = "LeaseLeases", .reads = true},
    {.service = services::kCluster, .name = "MemberAdd", .urgent = true},
    {.service = services::kCluster, .name = "MemberRemove", .urgent = true},
    {.service = services::kCluster, .name = "MemberUpdate", .urgent = true},
    {.service = services::kCluster, .name = "MemberList", .reads = true, .urgent = true},
    {.service = services::kCluster, .name = "MemberPromote", .urgent = true},
    {.service = services::kMaintenance, .name = "Alarm", .urgent = true},
    {.service = services::kMaintenance,
     .name = "Status",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true,
     .urgent = true},
    {.service = services::kMaintenance, .name = "Defragment", .urgent = true},
    {services::kMaintenance, "Hash"},
    {.service = services::kMaintenance, .name = "HashKV", .allowed_in_quarantine = true},
    {.service = services::kMaintenance,
     .name = "Snapshot",
     .type = RpcType::kServerStream,
     .allowed_on_learner = true,
     .urgent = true,
     .allowed_at_start = true,
     .on_drain = OnDrain::kFinishes},
    {.service = services::kMaintenance, .name = "MoveLeader", .allowed_in_quarantine = true, .urgent = true},
    {services::kMaintenance, "Downgrade"},
    {services::kAuth, "AuthEnable"},
    {services::kAuth, "AuthDisable"},
    {services::kAuth, "AuthStatus"},
    {services::kAuth, "Authenticate"},
    {services::kAuth, "UserAdd"},
    {services::kAuth, "UserGet"},
    {services::kAuth, "UserList"},
    {services::kAuth, "UserDelete"},
    {services::kAuth, "UserChangePassword"},
    {services::kAuth, "UserGrantRole"},
    {services::kAuth, "UserRevokeRole"},
    {services::kAuth, "RoleAdd"},
    {services::kAuth, "RoleGet"},
    {services::kAuth, "RoleList"},
    {services::kAuth, "RoleDelete"},
    {services::kAuth, "RoleGrantPermission"},
    {services::kAuth, "RoleRevokePermission"},
    {.service = services::kLock, .name = "Lock", .waits = true, .on_drain = OnDrain::kFinishesIfShort},
    {services::kLock, "Unlock"},
    {.service = services::kElection,
     .name = "Campaign",
     .waits = true,
     .on_drain = OnDrain::kFinishesIfShort},
    {services::kElection, "Proclaim"},
    {services::kElection, "Leader"},
    {services::kElection, "Observe", RpcType::kServerStream},
    {services::kElection, "Resign"},
    {.service = kHealth,
     .name = "Check",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true,
     .urgent = true},
    {.service = kHealth,
     .name = "Watch",
     .type = RpcType::kServerStream,
     .allowed_on_learner = true,
     .urgent = true,
     .allowed_at_start = true},
    {.service = services::kMembers, .name = "Replace", .urgent = true},
    {.service = services::kMembers, .name = "Resize", .urgent = true},
    {.service = services::kMembers,
     .name = "Version",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true},
    {.service = services::kIntegrity,
     .name = "Digest",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true},
    {services::kSession, "Open"},
    {.service = services::kSession, .name = "KeepAlive", .urgent = true},
    {services::kSession, "Close"},
    {services::kSession, "Pipeline", RpcType::kBidiStream},
    {.service = services::kDiagnosis,
     .name = "Diagnose",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true,
     .urgent = true},
    {.service = services::kDiagnosis,
     .name = "SlowRequests",
     .allowed_on_learner = true,
     .allowed_in_quarantine = true,
     .urgent = true},
    {.service = services::kMigration, .name = "Status", .urgent = true, .allowed_at_start = true},
    {.service = services::kMigration, .name = "Cutover", .urgent = true},
    {.service = services::kMigration, .name = "Abort", .urgent = true},
    {.service = services::kHistory, .name = "Resolve", .reads = true},
    {.service = services::kHistory, .name = "Changes", .reads = true},
    {.service = services::kSpace, .name = "PrefixSizes", .allowed_on_learner = true, .reads = true},
    {.service = services::kSpace, .name = "SetQuota"},
    {.service = services::kSpace, .name = "RemoveQuota"},
    {.service = services::kSpace, .name = "ListQuotas", .reads = true},
    {services::kTokens, "Logout"},
}};
static_assert(!kTable.back().name.empty(), "fewer methods than kMethods");

}  // namespace

std::string MethodInfo::Path() const { return "/" + std::string(service) + "/" + std::string(name); }

const std::array<MethodInfo, kMethods>& Methods() { return kTable; }

std::optional<MethodIndex> FindMethod(std::string_view path) {
  static auto* const paths = new std::array<std::string, kMethods>;
  static const auto* const by_path = [] {
    auto* map = new std::unordered_map<std::string_view, MethodIndex>;
    for (MethodIndex i = 0; i < kMethods; ++i) map->emplace((*paths)[i] = kTable[i].Path(), i);
    return map;
  }();
  const auto found = by_path->find(path);
  if (found == by_path->end()) return std::nullopt;
  return found->second;
}

MethodIndex MethodNamed(std::string_view service, std::string_view name) {
  const auto found = std::find_if(kTable.begin(), kTable.end(), [&](const MethodInfo& method) {
    return method.service == service && method.name == name;
  });
  CAIRN_ASSERT(found != kTable.end(), "no method {}/{}", service, name);
  return static_cast<MethodIndex>(found - kTable.begin());
}

std::string_view RpcTypeName(RpcType type) {
  switch (type) {
    case RpcType::kUnary:
      return "unary";
    case RpcType::kServerStream:
      return "server_stream";
    case RpcType::kBidiStream:
      return "bidi_stream";
  }
  CAIRN_ASSERT(false, "shape {}", static_cast<int>(type));
}

}  // namespace cairn::kv::api
