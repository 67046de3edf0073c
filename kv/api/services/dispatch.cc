#include "kv/api/services/dispatch.h"

#include <array>
#include <memory>
#include <string>

#include "kv/api/protocol/errors.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/cluster_service.h"
#include "kv/api/services/concurrency/election_service.h"
#include "kv/api/services/concurrency/lock_service.h"
#include "kv/api/services/diagnostics.h"
#include "kv/api/services/health_service.h"
#include "kv/api/services/history_service.h"
#include "kv/api/services/kv_service.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/maintenance_service.h"
#include "kv/api/services/migration_service.h"
#include "kv/api/services/session_service.h"
#include "kv/api/services/sizes/prefix_quotas.h"
#include "kv/api/services/sizes/prefix_sizes.h"
#include "kv/api/services/streams/streams.h"

namespace cairn::kv::api {
namespace {

using MakeStream = std::unique_ptr<StreamDriver> (*)(ServerCall& call);

struct MethodHandler {
  std::string_view service = {};
  std::string_view name = {};
  UnaryCall::Handler unary = nullptr;
  MakeStream stream = nullptr;
};

constexpr auto kHandlers = std::to_array<MethodHandler>({
    {"etcdserverpb.KV", "Range", &ServeRange},
    {"etcdserverpb.KV", "Put", &ServePut},
    {"etcdserverpb.KV", "DeleteRange", &ServeDeleteRange},
    {"etcdserverpb.KV", "Txn", &ServeTxn},
    {"etcdserverpb.KV", "Compact", &ServeCompact},
    {"etcdserverpb.KV", "RangeStream", nullptr, &MakeRangeStream},
    {"etcdserverpb.Watch", "Watch", nullptr, &MakeWatchStream},
    {"etcdserverpb.Lease", "LeaseGrant", &ServeLeaseGrant},
    {"etcdserverpb.Lease", "LeaseRevoke", &ServeLeaseRevoke},
    {"etcdserverpb.Lease", "LeaseKeepAlive", nullptr, &MakeLeaseKeepAlive},
    {"etcdserverpb.Lease", "LeaseTimeToLive", &ServeLeaseTimeToLive},
    {"etcdserverpb.Lease", "LeaseLeases", &ServeLeaseLeases},
    {"etcdserverpb.Cluster", "MemberAdd", &ServeMemberAdd},
    {"etcdserverpb.Cluster", "MemberRemove", &ServeMemberRemove},
    {"etcdserverpb.Cluster", "MemberUpdate", &ServeMemberUpdate},
    {"etcdserverpb.Cluster", "MemberList", &ServeMemberList},
    {"etcdserverpb.Cluster", "MemberPromote", &ServeMemberPromote},
    {"cairn.v1.Members", "Replace", &ServeMemberReplace},
    {"cairn.v1.Members", "Resize", &ServeResize},
    {"cairn.v1.Members", "Version", &ServeVersion},
    {"cairn.v1.Integrity", "Digest", &ServeDigest},
    {"cairn.v1.Diagnosis", "Diagnose", &Diagnostics::Serve},
    {"cairn.v1.Diagnosis", "SlowRequests", &ServeSlowRequests},
    {"cairn.v1.History", "Resolve", &ServeResolve},
    {"cairn.v1.History", "Changes", &ServeChanges},
    {"cairn.v1.Space", "PrefixSizes", &ServePrefixSizes},
    {"cairn.v1.Space", "SetQuota", &ServeSetQuota},
    {"cairn.v1.Space", "RemoveQuota", &ServeRemoveQuota},
    {"cairn.v1.Space", "ListQuotas", &ServeListQuotas},
    {"cairn.v1.Migration", "Status", &ServeMigration},
    {"cairn.v1.Migration", "Cutover", &ServeMigration},
    {"cairn.v1.Migration", "Abort", &ServeMigration},
    {"cairn.v1.Session", "Open", &ServeSessionOpen},
    {"cairn.v1.Session", "KeepAlive", &ServeSessionKeepAlive},
    {"cairn.v1.Session", "Close", &ServeSessionClose},
    {"cairn.v1.Session", "Pipeline", nullptr, &MakeSessionPipeline},
    {"etcdserverpb.Maintenance", "Alarm", &ServeAlarm},
    {"etcdserverpb.Maintenance", "Status", &ServeStatus},
    {"etcdserverpb.Maintenance", "Defragment", &ServeDefragment},
    {"etcdserverpb.Maintenance", "Hash", &ServeHash},
    {"etcdserverpb.Maintenance", "HashKV", &ServeHashKv},
    {"etcdserverpb.Maintenance", "Snapshot", nullptr, &MakeSnapshotStream},
    {"etcdserverpb.Maintenance", "MoveLeader", &ServeMoveLeader},
    {"etcdserverpb.Maintenance", "Downgrade", &ServeDowngrade},
    {"etcdserverpb.Auth", "AuthStatus", &ServeAuthStatus},
    {"etcdserverpb.Auth", "UserGet", &ServeUserGet},
    {"etcdserverpb.Auth", "UserList", &ServeUserList},
    {"etcdserverpb.Auth", "RoleGet", &ServeRoleGet},
    {"etcdserverpb.Auth", "RoleList", &ServeRoleList},
    {"etcdserverpb.Auth", "AuthEnable", &ServeAuthEnable},
    {"etcdserverpb.Auth", "AuthDisable", &ServeAuthDisable},
    {"etcdserverpb.Auth", "UserAdd", &ServeUserAdd},
    {"etcdserverpb.Auth", "UserDelete", &ServeUserDelete},
    {"etcdserverpb.Auth", "UserChangePassword", &ServeUserChangePassword},
    {"etcdserverpb.Auth", "UserGrantRole", &ServeUserGrantRole},
    {"etcdserverpb.Auth", "UserRevokeRole", &ServeUserRevokeRole},
    {"etcdserverpb.Auth", "RoleAdd", &ServeRoleAdd},
    {"etcdserverpb.Auth", "RoleDelete", &ServeRoleDelete},
    {"etcdserverpb.Auth", "RoleGrantPermission", &ServeRoleGrantPermission},
    {"etcdserverpb.Auth", "RoleRevokePermission", &ServeRoleRevokePermission},
    {"etcdserverpb.Auth", "Authenticate", &ServeAuthenticate},
    {"cairn.v1.Tokens", "Logout", &ServeLogout},
    {"v3lockpb.Lock", "Lock", nullptr, &MakeLock},
    {"v3lockpb.Lock", "Unlock", &ServeUnlock},
    {"v3electionpb.Election", "Campaign", nullptr, &MakeCampaign},
    {"v3electionpb.Election", "Proclaim", &ServeProclaim},
    {"v3electionpb.Election", "Leader", &ServeLeader},
    {"v3electionpb.Election", "Observe", nullptr, &MakeObserve},
    {"v3electionpb.Election", "Resign", &ServeResign},
    {"grpc.health.v1.Health", "Check", &ServeHealthCheck},
    {"grpc.health.v1.Health", "Watch", nullptr, &MakeHealthWatch},
});
static_assert(kHandlers.size() == kMethods, "a method has no handler");

std::array<MethodHandler, kMethods> IndexHandlers() {
  std::array<MethodHandler, kMethods> handlers{};
  for (const MethodHandler& handler : kHandlers)
    handlers[MethodNamed(handler.service, handler.name)] = handler;
  return handlers;
}

const MethodHandler& HandlerOf(MethodIndex method) {
  static const std::array<MethodHandler, kMethods> handlers = IndexHandlers();
  return handlers[method];
}

Task ServeWhileFollowing(UnaryCall& call) {
  return ServeThroughUpstream(call, HandlerOf(call.method()).unary);
}

std::unique_ptr<StreamDriver> MakeDriver(ServerCall& call) {
  const MethodHandler& handler = HandlerOf(call.method());
  if (Methods()[call.method()].is_served_as_stream()) return handler.stream(call);
  // The phase may change before the request arrives, so admission and the upstream check it again.
  const bool following = call.backend().phase() < MemberPhase::kFinishing &&
                         HandlingOf(call.method(), MemberPhase::kFollowing) == Handling::kRelay;
  return UnaryCall::MakeDriver(call, following ? &ServeWhileFollowing : handler.unary);
}

}  // namespace

CallStream::Handler& DispatchCall(Poller& poller, CallStream& stream, CallContext&& context) {
  return ServerCall::Begin(poller, stream, std::move(context), &MakeDriver);
}

}  // namespace cairn::kv::api
