#include "kv/api/services/lease_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/services/results.h"
#include "kv/api/services/space_check.h"
#include "kv/apply/space_cost.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseTimeToLiveRequest;

void ProposeGrant(UnaryCall& call);

void AnswerGrant(UnaryCall& call) {
  if (!call.wait_status().ok()) return call.Refuse(call.wait_status());
  const absl::Status& status = call.result().status;
  // An id that we chose ourselves is nobody's mistake. A session remembers it, and would answer so again.
  if (status == errors::LeaseExists() && call.parsed<LeaseGrantRequest>().id() == 0 && !call.in_session()) {
    return ProposeGrant(call);
  }
  if (!status.ok()) return call.Refuse(status);
  call.Answer(call.result().revision, call.result().body);
}

// What depends on chance or on this node's flags is settled here, and the same on all members.
void ProposeGrant(UnaryCall& call) {
  LeaseGrantRequest grant = call.parsed<LeaseGrantRequest>();
  if (grant.id() == 0) grant.set_id(RandomLeaseId().value());
  grant.set_ttl(std::max(grant.ttl(), call.backend().options.min_lease_ttl_seconds));
  call.ProposeMade(CommandKind::kLeaseGrant, grant.SerializeAsString(), &AnswerGrant);
}

bool CheckedByTheService(const auth::Rights& /*rights*/) { return true; }

absl::StatusOr<KvResult> ReadTimeToLive(Backend& backend, const Caller& caller,
                                        const LeaseTimeToLiveRequest& request, const ReadLimits& limits) {
  Reader& reader = backend.deps.reader;
  const Revision revision = reader.current_revision();
  absl::StatusOr<std::optional<Reader::LeaseStatus>> lease = reader.FindLease(
      LeaseId{request.id()}, request.keys() ? Reader::LeaseKeys::kAll : Reader::LeaseKeys::kNone, limits);
  if (!lease.ok()) return lease.status();
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.set_id(request.id());
  response.set_ttl(-1);  // How etcd says that there is no such lease.
  if (lease->has_value()) {
    CAIRN_RETURN_IF_ERROR(backend.access.Check(caller, Need::kPermission, [&](const auth::Rights& rights) {
      return std::ranges::all_of(
          (*lease)->keys, [&](const std::string& key) { return rights.Allows(auth::Access::kRead, key); });
    }));
    response.set_ttl((*lease)->remaining_ttl);
    response.set_grantedttl((*lease)->granted_ttl);
    for (std::string& key : (*lease)->keys) response.add_keys(std::move(key));
  }
  return ResultOf(response, revision);
}

void TimeToLiveNow(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  const auto& request = call.parsed<LeaseTimeToLiveRequest>();
  if (call.Denied(&CheckedByTheService)) return;
  if (!request.keys()) {
    const absl::StatusOr<KvResult> result = ReadTimeToLive(call.backend(), call.caller(), request, {});
    if (!result.ok()) return call.Refuse(result.status());
    return call.Answer(result->revision, result->body);
  }
  call.OnWorker(
      call.backend().range_worker,
      [&request, &caller = call.caller(), &gone = call.gone()](Backend& backend) {
        return ReadTimeToLive(backend, caller, request,
                              {.max_bytes = backend.options.max_response_bytes, .abandoned = &gone});
      },
      &AnswerResult);
}

}  // namespace

LeaseId RandomLeaseId() {
  thread_local std::mt19937_64 generator{std::random_device{}()};
  return LeaseId{
      std::uniform_int_distribution<std::int64_t>(1, std::numeric_limits<std::int64_t>::max())(generator)};
}

void ServeLeaseGrant(UnaryCall& call) {
  const auto* request = call.Parse<LeaseGrantRequest>();
  if (request == nullptr) return;
  if (request->ttl() > kMaxLeaseTtlSeconds) return call.Refuse(errors::LeaseTtlTooLarge());
  if (const std::size_t most = call.backend().options.max_leases; call.backend().leases >= most) {
    return call.Refuse(absl::ResourceExhaustedError(
        fmt::format("etcdserver: the limit of {} leases is reached: revoke some", most)));
  }
  if (RefusedForSpace(call, kLeaseCost)) return;
  ProposeGrant(call);
}

void ServeLeaseRevoke(UnaryCall& call) {
  if (call.Parse<etcdserverpb::LeaseRevokeRequest>() == nullptr) return;
  call.Propose(CommandKind::kLeaseRevoke);
}

void ServeLeaseTimeToLive(UnaryCall& call) {
  if (call.Parse<LeaseTimeToLiveRequest>() == nullptr) return;
  call.AfterReadBarrier(&TimeToLiveNow);
}

// Local, as etcd's: it answers without a quorum, too.
void ServeLeaseLeases(UnaryCall& call) {
  if (call.Parse<etcdserverpb::LeaseLeasesRequest>() == nullptr || call.Denied(&CheckedByTheService)) return;
  call.OnWorker(
      call.backend().range_worker,
      [&caller = call.caller()](Backend& backend) -> absl::StatusOr<KvResult> {
        const Revision revision = backend.deps.reader.current_revision();
        etcdserverpb::LeaseLeasesResponse response;
        for (const LeaseId id : backend.deps.reader.Leases()) {
          CAIRN_RETURN_IF_ERROR(
              backend.access.Check(caller, Need::kPermission, [&backend, id](const auth::Rights& rights) {
                return backend.access.AllowsLease(rights, auth::Access::kRead, id);
              }));
          response.add_leases()->set_id(id.value());
        }
        return ResultOf(response, revision);
      },
      &AnswerResult);
}

}  // namespace cairn::kv::api
