#include "kv/api/protocol/methods.h"

#include <algorithm>
#include <unordered_map>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kHealth = "grpc.health.v1.Health";

constexpr std::array<MethodInfo, kMethods> kTable = {{
    {.service = services::kKv, .name = "Range", .by_learners = true, .reads = true},
    {.service = services::kKv, .name = "RangeStream", .shape = Shape::kServerStream, .reads = true},
    {.service = services::kKv, .name = "Put", .in_session = true},
    {.service = services::kKv, .name = "DeleteRange", .in_session = true},
    {.service = services::kKv, .name = "Txn", .in_session = true},
    {.service = services::kKv, .name = "Compact", .in_session = true},
    {"etcdserverpb.Watch", "Watch", Shape::kBidiStream},
    {.service = services::kLease, .name = "LeaseGrant", .in_session = true},
    {.service = services::kLease, .name = "LeaseRevoke", .in_session = true},
    {services::kLease, "LeaseKeepAlive", Shape::kBidiStream},
    {.service = services::kLease, .name = "LeaseTimeToLive", .reads = true},
    {.service = services::kLease, .name = "LeaseLeases", .reads = true},
    {services::kCluster, "MemberAdd"},
    {services::kCluster, "MemberRemove"},
    {services::kCluster, "MemberUpdate"},
    {.service = services::kCluster, .name = "MemberList", .reads = true},
    {services::kCluster, "MemberPromote"},
    {services::kMaintenance, "Alarm"},
    {.service = services::kMaintenance,
     .name = "Status",
     .by_learners = true,
     .by_unfit = true,
     .urgent = true},
    {services::kMaintenance, "Defragment"},
    {services::kMaintenance, "Hash"},
    {.service = services::kMaintenance, .name = "HashKV", .by_unfit = true},
    {.service = services::kMaintenance,
     .name = "Snapshot",
     .shape = Shape::kServerStream,
     .by_learners = true},
    {.service = services::kMaintenance, .name = "MoveLeader", .by_unfit = true},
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
    {.service = services::kLock, .name = "Lock", .waits = true},
    {services::kLock, "Unlock"},
    {.service = services::kElection, .name = "Campaign", .waits = true},
    {services::kElection, "Proclaim"},
    {services::kElection, "Leader"},
    {services::kElection, "Observe", Shape::kServerStream},
    {services::kElection, "Resign"},
    {.service = kHealth, .name = "Check", .by_learners = true, .by_unfit = true, .urgent = true},
    {.service = kHealth, .name = "Watch", .shape = Shape::kServerStream, .by_learners = true},
    {services::kMembers, "Replace"},
    {.service = services::kMembers, .name = "Version", .by_learners = true, .by_unfit = true},
    {.service = services::kIntegrity, .name = "Digest", .by_learners = true, .by_unfit = true},
    {services::kSession, "Open"},
    {.service = services::kSession, .name = "KeepAlive", .urgent = true},
    {services::kSession, "Close"},
    {services::kSession, "Pipeline", Shape::kBidiStream},
    {.service = services::kDiagnosis,
     .name = "Diagnose",
     .by_learners = true,
     .by_unfit = true,
     .urgent = true},
    {.service = services::kDiagnosis,
     .name = "SlowRequests",
     .by_learners = true,
     .by_unfit = true,
     .urgent = true},
}};
static_assert(!kTable.back().name.empty(), "fewer methods than kMethods");

}  // namespace

std::string MethodInfo::Path() const { return "/" + std::string(service) + "/" + std::string(name); }

const std::array<MethodInfo, kMethods>& Methods() { return kTable; }

std::optional<MethodIndex> FindMethod(std::string_view path) {
  static const auto* const by_path = [] {
    auto* map = new std::unordered_map<std::string, MethodIndex>;
    for (MethodIndex i = 0; i < kMethods; ++i) map->emplace(kTable[i].Path(), i);
    return map;
  }();
  const auto found = by_path->find(std::string(path));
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

std::string_view ShapeName(Shape shape) {
  switch (shape) {
    case Shape::kUnary:
      return "unary";
    case Shape::kServerStream:
      return "server_stream";
    case Shape::kBidiStream:
      return "bidi_stream";
  }
  CAIRN_ASSERT(false, "shape {}", static_cast<int>(shape));
}

}  // namespace cairn::kv::api
