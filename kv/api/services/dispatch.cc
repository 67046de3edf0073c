#include "kv/api/services/dispatch.h"

#include <array>
#include <memory>
#include <string>

#include "kv/api/rpc/errors.h"
#include "kv/api/services/auth_service.h"
#include "kv/api/services/cluster_service.h"
#include "kv/api/services/downgrade.h"
#include "kv/api/services/election_service.h"
#include "kv/api/services/health_service.h"
#include "kv/api/services/kv_service.h"
#include "kv/api/services/lease_keep_alive.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/lock_service.h"
#include "kv/api/services/maintenance_service.h"
#include "kv/api/services/observe_stream.h"
#include "kv/api/services/range_stream.h"
#include "kv/api/services/session_pipeline.h"
#include "kv/api/services/session_service.h"
#include "kv/api/services/snapshot_stream.h"
#include "kv/api/services/watch_service.h"

namespace cairn::kv::api {
namespace {

using MakeStream = std::unique_ptr<StreamDriver> (*)(GenericCall& call);

struct Server {
  UnaryCall::Step unary = nullptr;
  MakeStream stream = nullptr;
};

std::array<Server, kMethods> MakeServers() {
  std::array<Server, kMethods> servers{};
  const auto unary = [&](std::string_view service, std::string_view name, UnaryCall::Step step) {
    servers[MethodNamed(service, name)].unary = step;
  };
  const auto stream = [&](std::string_view service, std::string_view name, MakeStream make) {
    servers[MethodNamed(service, name)].stream = make;
  };
  stream("etcdserverpb.KV", "RangeStream", &MakeRangeStream);
  stream("etcdserverpb.Watch", "Watch", &MakeWatchStream);
  unary("etcdserverpb.Lease", "LeaseGrant", &ServeLeaseGrant);
  unary("etcdserverpb.Lease", "LeaseRevoke", &ServeLeaseRevoke);
  stream("etcdserverpb.Lease", "LeaseKeepAlive", &MakeLeaseKeepAlive);
  unary("etcdserverpb.Lease", "LeaseTimeToLive", &ServeLeaseTimeToLive);
  unary("etcdserverpb.Lease", "LeaseLeases", &ServeLeaseLeases);
  unary("etcdserverpb.Cluster", "MemberAdd", &ServeMemberAdd);
  unary("etcdserverpb.Cluster", "MemberRemove", &ServeMemberRemove);
  unary("etcdserverpb.Cluster", "MemberUpdate", &ServeMemberUpdate);
  unary("etcdserverpb.Cluster", "MemberList", &ServeMemberList);
  unary("etcdserverpb.Cluster", "MemberPromote", &ServeMemberPromote);
  unary("cairn.v1.Members", "Replace", &ServeMemberReplace);
  unary("cairn.v1.Members", "Version", &ServeVersion);
  unary("cairn.v1.Integrity", "Digest", &ServeDigest);
  unary("cairn.v1.Session", "Open", &ServeSessionOpen);
  unary("cairn.v1.Session", "KeepAlive", &ServeSessionKeepAlive);
  unary("cairn.v1.Session", "Close", &ServeSessionClose);
  stream("cairn.v1.Session", "Pipeline", &MakeSessionPipeline);
  unary("etcdserverpb.Maintenance", "Alarm", &ServeAlarm);
  unary("etcdserverpb.Maintenance", "Status", &ServeStatus);
  unary("etcdserverpb.Maintenance", "Defragment", &ServeDefragment);
  unary("etcdserverpb.Maintenance", "Hash", &ServeHash);
  unary("etcdserverpb.Maintenance", "HashKV", &ServeHashKv);
  stream("etcdserverpb.Maintenance", "Snapshot", &MakeSnapshotStream);
  unary("etcdserverpb.Maintenance", "MoveLeader", &ServeMoveLeader);
  unary("etcdserverpb.Maintenance", "Downgrade", &ServeDowngrade);
  unary("etcdserverpb.Auth", "AuthStatus", &ServeAuthStatus);
  unary("etcdserverpb.Auth", "UserGet", &ServeUserGet);
  unary("etcdserverpb.Auth", "UserList", &ServeUserList);
  unary("etcdserverpb.Auth", "RoleGet", &ServeRoleGet);
  unary("etcdserverpb.Auth", "RoleList", &ServeRoleList);
  unary("etcdserverpb.Auth", "AuthEnable", &ServeAuthEnable);
  unary("etcdserverpb.Auth", "AuthDisable", &ServeAuthDisable);
  unary("etcdserverpb.Auth", "UserAdd", &ServeUserAdd);
  unary("etcdserverpb.Auth", "UserDelete", &ServeUserDelete);
  unary("etcdserverpb.Auth", "UserChangePassword", &ServeUserChangePassword);
  unary("etcdserverpb.Auth", "UserGrantRole", &ServeUserGrantRole);
  unary("etcdserverpb.Auth", "UserRevokeRole", &ServeUserRevokeRole);
  unary("etcdserverpb.Auth", "RoleAdd", &ServeRoleAdd);
  unary("etcdserverpb.Auth", "RoleDelete", &ServeRoleDelete);
  unary("etcdserverpb.Auth", "RoleGrantPermission", &ServeRoleGrantPermission);
  unary("etcdserverpb.Auth", "RoleRevokePermission", &ServeRoleRevokePermission);
  unary("etcdserverpb.Auth", "Authenticate", &ServeAuthenticate);
  stream("v3lockpb.Lock", "Lock", &MakeLock);
  unary("v3lockpb.Lock", "Unlock", &ServeUnlock);
  stream("v3electionpb.Election", "Campaign", &MakeCampaign);
  unary("v3electionpb.Election", "Proclaim", &ServeProclaim);
  unary("v3electionpb.Election", "Leader", &ServeLeader);
  stream("v3electionpb.Election", "Observe", &MakeObserve);
  unary("v3electionpb.Election", "Resign", &ServeResign);
  unary("grpc.health.v1.Health", "Check", &ServeHealthCheck);
  stream("grpc.health.v1.Health", "Watch", &MakeHealthWatch);
  return servers;
}

// A unary call that came through the generic service: reads one message, then is like any other.
class UnaryDriver final : public StreamDriver, public UnaryCall {
 public:
  UnaryDriver(GenericCall& call, Step service)
      : UnaryCall(call.backend(), call.poller().mailbox(), call.poller().raft()),
        call_(call),
        service_(service) {}
  ~UnaryDriver() override {
    call_.poller().LargeAnswerOver(call_.context());
    if (begun_) End();
  }

  void Start() override { call_.Read(); }
  void OnRead(const grpc::ByteBuffer& message) override {
    begun_ = true;
    Begin(call_.method(), service_, call_.context(), message);
  }
  void OnHalfClosed() override { call_.Finish(RequestMissing()); }
  void OnGone() override { SetGone(); }
  [[nodiscard]] bool Retire() override { return !begun_ || ended(); }
  [[nodiscard]] std::string Peer() const override { return call_.context().peer(); }

 private:
  void SendAndEnd(const grpc::ByteBuffer& response, const grpc::Status& status) override {
    if (response.Length() >= kLargeAnswer) call_.poller().LargeAnswerMoves(call_.context());
    if (status.ok()) return call_.WriteAndFinish(response);
    call_.Finish(absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message()));
  }

  GenericCall& call_;
  const Step service_;
  bool begun_ = false;
};

}  // namespace

std::vector<HotService::Entry> HotMethods() {
  const auto entry = [](std::string_view name, UnaryCall::Step service, int armed) {
    return HotService::Entry{MethodNamed("etcdserverpb.KV", name), service, armed};
  };
  return {entry("Range", &ServeRange, 64), entry("Put", &ServePut, 64), entry("Txn", &ServeTxn, 64),
          entry("DeleteRange", &ServeDeleteRange, 8), entry("Compact", &ServeCompact, 2)};
}

std::unique_ptr<StreamDriver> MakeDriver(GenericCall& call) {
  static const std::array<Server, kMethods> servers = MakeServers();
  const Server& server = servers[call.method()];
  if (server.unary == nullptr && server.stream == nullptr) return nullptr;
  if (Methods()[call.method()].is_served_as_stream()) return server.stream(call);
  return std::make_unique<UnaryDriver>(call, server.unary);
}

}  // namespace cairn::kv::api
