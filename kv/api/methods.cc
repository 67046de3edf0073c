#include "kv/api/methods.h"

#include <algorithm>
#include <unordered_map>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

using namespace services;  // NOLINT(google-build-using-namespace): their names make the table.
constexpr std::string_view kHealth = "grpc.health.v1.Health";

constexpr std::array<MethodInfo, kMethods> kTable = {{
    {.service = kKv, .name = "Range", .by_learners = true, .reads = true},
    {.service = kKv, .name = "RangeStream", .shape = Shape::kServerStream, .reads = true},
    {.service = kKv, .name = "Put", .in_session = true},
    {.service = kKv, .name = "DeleteRange", .in_session = true},
    {.service = kKv, .name = "Txn", .in_session = true},
    {.service = kKv, .name = "Compact", .in_session = true},
    {"etcdserverpb.Watch", "Watch", Shape::kBidiStream},
    {.service = kLease, .name = "LeaseGrant", .in_session = true},
    {.service = kLease, .name = "LeaseRevoke", .in_session = true},
    {kLease, "LeaseKeepAlive", Shape::kBidiStream},
    {.service = kLease, .name = "LeaseTimeToLive", .reads = true},
    {.service = kLease, .name = "LeaseLeases", .reads = true},
    {kCluster, "MemberAdd"},
    {kCluster, "MemberRemove"},
    {kCluster, "MemberUpdate"},
    {.service = kCluster, .name = "MemberList", .reads = true},
    {kCluster, "MemberPromote"},
    {kMaintenance, "Alarm"},
    {.service = kMaintenance, .name = "Status", .by_learners = true, .by_unfit = true, .urgent = true},
    {kMaintenance, "Defragment"},
    {kMaintenance, "Hash"},
    {.service = kMaintenance, .name = "HashKV", .by_unfit = true},
    {.service = kMaintenance, .name = "Snapshot", .shape = Shape::kServerStream, .by_learners = true},
    {.service = kMaintenance, .name = "MoveLeader", .by_unfit = true},
    {kMaintenance, "Downgrade"},
    {kAuth, "AuthEnable"},
    {kAuth, "AuthDisable"},
    {kAuth, "AuthStatus"},
    {kAuth, "Authenticate"},
    {kAuth, "UserAdd"},
    {kAuth, "UserGet"},
    {kAuth, "UserList"},
    {kAuth, "UserDelete"},
    {kAuth, "UserChangePassword"},
    {kAuth, "UserGrantRole"},
    {kAuth, "UserRevokeRole"},
    {kAuth, "RoleAdd"},
    {kAuth, "RoleGet"},
    {kAuth, "RoleList"},
    {kAuth, "RoleDelete"},
    {kAuth, "RoleGrantPermission"},
    {kAuth, "RoleRevokePermission"},
    {.service = kLock, .name = "Lock", .waits = true},
    {kLock, "Unlock"},
    {.service = kElection, .name = "Campaign", .waits = true},
    {kElection, "Proclaim"},
    {kElection, "Leader"},
    {kElection, "Observe", Shape::kServerStream},
    {kElection, "Resign"},
    {.service = kHealth, .name = "Check", .by_learners = true, .by_unfit = true, .urgent = true},
    {.service = kHealth, .name = "Watch", .shape = Shape::kServerStream, .by_learners = true},
    {kMembers, "Replace"},
    {.service = kIntegrity, .name = "Digest", .by_learners = true, .by_unfit = true},
    {kSession, "Open"},
    {.service = kSession, .name = "KeepAlive", .urgent = true},
    {kSession, "Close"},
    {kSession, "Pipeline", Shape::kBidiStream},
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
