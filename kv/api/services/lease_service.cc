#include "kv/api/services/lease_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/api/services/write_path.h"
#include "kv/apply/space_cost.h"
#include "kv/apply/validate.h"
#include "kv/lease/slack.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseTimeToLiveRequest;
using std::chrono::steady_clock;

// Resolves the random ID and this member's minimum TTL first, so that all members apply the same grant.
Awaitable ProposeGrant(UnaryCall& call, const LeaseGrantRequest& request) {
  LeaseGrantRequest grant = request;
  if (grant.id() == 0) grant.set_id(RandomLeaseId().value());
  grant.set_ttl(std::max(grant.ttl(), call.backend().options.min_lease_ttl_seconds));
  return call.Propose(CommandKind::kLeaseGrant, grant.SerializeAsString());
}

using PromiseRequest = void (LeasePromises::*)(LeaseId, LeasePromises::Done);

// Stores the result in `promise`.
Awaitable AwaitPromise(UnaryCall& call, PromiseRequest request, LeaseId id, LeasePromise& promise) {
  const auto send = [&promises = call.backend().lease_promises, request, id](LeasePromises::Done done) {
    (promises.*request)(id, std::move(done));
  };
  call.backend().leader_wait.Retry<absl::StatusOr<LeasePromise>>(
      call.retry_limit(), send, [&waiter = call.waiter(), &promise](absl::StatusOr<LeasePromise> result) {
        if (result.ok()) promise = *result;
        waiter.Wake(std::move(result).status());
      });
  return call.waiter().Wait();
}

// The TTL began when the leader appended the grant. If that may be too long ago for the whole TTL, the lease
// is renewed first, which its holder could not do without the ID. In a session the result may be that
// of an earlier attempt, whose age only the leader knows.
Task RespondToGrant(UnaryCall& call, steady_clock::time_point proposed) {
  etcdserverpb::LeaseGrantResponse response;
  if (!call.result().status.ok() || !response.ParseFromString(Flatten(call.result().body)))
    co_return call.Respond(call.result());
  const Revision revision = call.result().revision;
  const LeaseId id{response.id()};
  LeasePromise promise;
  if (call.in_session()) {
    (co_await AwaitPromise(call, &LeasePromises::Inspect, id, promise)).IgnoreError();
    promise.duration += kLeaseGrace;
  } else {
    promise = LeasePromise::From(proposed, response.ttl());
  }
  const auto& clock = call.backend().options.lease_clock;
  std::int64_t ttl = promise.SecondsAt(clock());
  if (ttl < response.ttl()) {
    // If the renewal fails, the earlier promise stands.
    (co_await AwaitPromise(call, &LeasePromises::Renew, id, promise)).IgnoreError();
    ttl = promise.SecondsAt(clock());
  }
  response.set_ttl(ttl);
  if (response.ttl() == 0) co_return errors::Timeout();
  co_return call.Respond(ResultOf(response, revision));
}

absl::Status TooManyLeases(std::size_t limit) {
  return absl::ResourceExhaustedError(
      fmt::format("etcdserver: the limit of {} leases is reached: revoke some", limit));
}

bool CheckedByTheService(const auth::Rights& /*rights*/) { return true; }

// `left` comes from FindTimeLeft().
absl::StatusOr<KvResult> ReadTimeToLive(Backend& backend, const CallerIdentity& caller,
                                        const LeaseTimeToLiveRequest& request, const LeasePromise& left,
                                        const ReadLimits& limits) {
  Reader& reader = backend.deps.reader;
  const Revision revision = reader.current_revision();
  absl::StatusOr<std::optional<Reader::LeaseStatus>> lease = reader.FindLease(
      LeaseId{request.id()}, request.keys() ? Reader::LeaseKeys::kAll : Reader::LeaseKeys::kNone, limits);
  if (!lease.ok()) return lease.status();
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.set_id(request.id());
  response.set_ttl(-1);  // etcd's value for a missing lease.
  if (lease->has_value() && left.ttl_seconds > 0) {
    CAIRN_RETURN_IF_ERROR(
        backend.access.Check(caller, AccessLevel::kPermission, [&](const auth::Rights& rights) {
          return std::ranges::all_of((*lease)->keys, [&](const std::string& key) {
            return rights.Allows(auth::Access::kRead, key);
          });
        }));
    response.set_ttl(left.SecondsAt(backend.options.lease_clock()));
    response.set_grantedttl((*lease)->granted_ttl);
    for (std::string& key : (*lease)->keys) response.add_keys(std::move(key));
  }
  return ResultOf(response, revision);
}

// Leaves `left` as it is if the lease does not exist.
Task FindTimeLeft(UnaryCall& call, LeaseId id, LeasePromise& left) {
  Reader& reader = call.backend().deps.reader;
  CAIRN_CO_ASSIGN_OR_RETURN(auto lease, reader.FindLease(id, Reader::LeaseKeys::kNone, {}));
  if (!lease) co_return absl::OkStatus();
  const absl::Status inspected = co_await AwaitPromise(call, &LeasePromises::Inspect, id, left);
  if (!absl::IsUnimplemented(inspected)) co_return inspected;
  // Without the leader's help, only a new entry shows the present cluster time.
  const steady_clock::time_point proposed = call.backend().options.lease_clock();
  CAIRN_CO_RETURN_IF_ERROR(
      co_await call.Propose(CommandKind::kLeaseExpire, std::string_view(""), ProposeAs::kServer));
  CAIRN_CO_ASSIGN_OR_RETURN(lease, reader.FindLease(id, Reader::LeaseKeys::kNone, {}));
  if (!lease) co_return absl::OkStatus();
  left = LeasePromise::From(proposed, lease->remaining_ttl);
  left.ttl_seconds = lease->granted_ttl;
  co_return absl::OkStatus();
}

Task ServeLeaseGrant(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<LeaseGrantRequest>());
  if (request->ttl() > kMaxLeaseTtlSeconds) co_return errors::LeaseTtlTooLarge();
  const Write grant{.kind = CommandKind::kLeaseGrant, .put_cost = kLeaseCost};
  CAIRN_CO_RETURN_IF_ERROR(co_await CheckPolicy(call, grant));
  if (!call.backend().limits.leases.MayAdd(call.holder()))
    co_return TooManyLeases(call.backend().options.max_leases);
  CAIRN_CO_RETURN_IF_ERROR(co_await ReserveSpace(call, grant));
  // A collision of a random ID is retried, except in a session, which would replay the stored error.
  const bool may_retry = request->id() == 0 && !call.in_session();
  while (true) {
    const auto proposed = call.backend().options.lease_clock();
    CAIRN_CO_RETURN_IF_ERROR(co_await ProposeGrant(call, *request));
    if (!may_retry || call.result().status != errors::LeaseExists())
      co_return co_await RespondToGrant(call, proposed);
  }
}

Task ServeLeaseRevoke(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::LeaseRevokeRequest>());
  return ServeWrite(call, {.kind = CommandKind::kLeaseRevoke, .revoked = LeaseId{request->id()}});
}

Task ServeLeaseTimeToLive(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<LeaseTimeToLiveRequest>());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  CAIRN_CO_RETURN_IF_ERROR(call.Authorize(&CheckedByTheService));
  LeasePromise left;
  CAIRN_CO_RETURN_IF_ERROR(co_await FindTimeLeft(call, LeaseId{request->id()}, left));
  if (!request->keys()) {
    CAIRN_CO_ASSIGN_OR_RETURN(const KvResult result,
                              ReadTimeToLive(call.backend(), call.caller(), *request, left, {}));
    co_return call.Respond(result);
  }
  const auto read = [&call, request, left](Backend& backend) {
    return ReadTimeToLive(backend, call.caller(), *request, left,
                          {.max_bytes = backend.options.max_response_bytes, .cancelled = &call.cancelled()});
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().range_worker, read));
  co_return call.Respond(call.result());
}

// As in etcd, reads local state and needs no quorum.
Task ServeLeaseLeases(UnaryCall& call) {
  CAIRN_RETURN_IF_ERROR(call.Parse<etcdserverpb::LeaseLeasesRequest>().status());
  CAIRN_RETURN_IF_ERROR(call.Authorize(&CheckedByTheService));
  auto job = [&caller = call.caller()](Backend& backend) -> absl::StatusOr<KvResult> {
    const Revision revision = backend.deps.reader.current_revision();
    etcdserverpb::LeaseLeasesResponse response;
    for (const LeaseId id : backend.deps.reader.Leases()) {
      CAIRN_RETURN_IF_ERROR(
          backend.access.Check(caller, AccessLevel::kPermission, [&backend, id](const auth::Rights& rights) {
            return backend.access.AllowsLease(rights, auth::Access::kRead, id);
          }));
      response.add_leases()->set_id(id.value());
    }
    return ResultOf(response, revision);
  };
  return RespondFromWorker(call, call.backend().range_worker, job);
}

}  // namespace

LeaseId RandomLeaseId() {
  thread_local std::mt19937_64 generator{std::random_device{}()};
  return LeaseId{
      std::uniform_int_distribution<std::int64_t>(1, std::numeric_limits<std::int64_t>::max())(generator)};
}

void AddLeaseMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.Lease/LeaseGrant",
               .access = kUser,
               .needs = kKeys,
               .json = {"lease/grant"},
               .in_session = true,
               .unary = ServeLeaseGrant});
  methods.Add({.path = "/etcdserverpb.Lease/LeaseRevoke",
               .access = kPermission,
               .needs = kKeys,
               .json = {"lease/revoke", "kv/lease/revoke"},
               .keys = KeysIn<etcdserverpb::LeaseRevokeRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddLease("delete", r.id()); }),
               .in_session = true,
               .unary = ServeLeaseRevoke});
  methods.Add({.path = "/etcdserverpb.Lease/LeaseTimeToLive",
               .access = kPermission,
               .needs = kData,
               .json = {"lease/timetolive", "kv/lease/timetolive"},
               .keys = KeysIn<LeaseTimeToLiveRequest>([](const auto& r, KeyFinder& keys) {
                 if (r.keys()) keys.AddLease("list", r.id());
               }),
               .reads = true,
               .unary = ServeLeaseTimeToLive});
  methods.Add({.path = "/etcdserverpb.Lease/LeaseLeases",
               .access = kPermission,
               .needs = kData,
               .json = {"lease/leases", "kv/lease/leases"},
               .reads = true,
               .unary = ServeLeaseLeases});
}

}  // namespace cairn::kv::api
