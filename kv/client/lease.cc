#include "kv/client/lease.h"

#include <future>
#include <stop_token>

namespace cairn::kv::client {
namespace {

// A response sets `responded`, which ends the other calls that share it with Cancelled.
absl::StatusOr<pb::LeaseKeepAliveResponse> RenewOnOneStream(Caller& caller, std::int64_t id,
                                                            const CallOptions& options,
                                                            std::stop_source& responded) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(id);
  pb::LeaseKeepAliveResponse response;
  bool overtaken = false;
  const auto renew = [&](pb::Lease::Stub& stub, grpc::ClientContext& context) -> grpc::Status {
    // A member without a leader then fails at once, which triggers failover.
    RequireLeader(context);
    const auto stream = stub.LeaseKeepAlive(&context);
    const std::stop_callback cancel(responded.get_token(), [&context] { context.TryCancel(); });
    stream->Write(request);
    // No half-close: etcd's gRPC proxy would end the stream without a response.
    const bool has_response = stream->Read(&response);
    if (has_response) context.TryCancel();
    grpc::Status end = stream->Finish();
    if (has_response && response.id() != id)
      return {grpc::StatusCode::UNAVAILABLE, "the response is not for this lease"};
    if (has_response) {
      responded.request_stop();
      return response.ttl() > 0 ? grpc::Status::OK : LeaseNotFound();
    }
    overtaken = responded.stop_requested();
    if (overtaken) return grpc::Status::OK;  // Not a failure of the endpoint.
    if (!end.ok()) return end;
    return {grpc::StatusCode::UNAVAILABLE, "the server ended the stream without a response"};
  };
  absl::Status status = caller.Converse<pb::Lease::Stub>(CallKind::kRepeatable, options, std::nullopt, renew);
  if (!status.ok()) return status;
  if (overtaken) return absl::CancelledError("the other stream has the response");
  return response;
}

}  // namespace

absl::StatusOr<pb::LeaseGrantResponse> Lease::Grant(std::chrono::seconds ttl, std::int64_t id,
                                                    const CallOptions& options) {
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl.count());
  request.set_id(id);
  // Without an ID, a duplicate grant leaves an unused lease to expire. With an ID, it would be rejected.
  const CallKind kind = id == 0 ? CallKind::kInSessionOrRepeatable : CallKind::kInSession;
  return caller_.Call(kind, options, std::nullopt, request, &pb::Lease::Stub::LeaseGrant);
}

absl::StatusOr<pb::LeaseRevokeResponse> Lease::Revoke(std::int64_t id, const CallOptions& options) {
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  return caller_.Call(CallKind::kInSession, options, std::nullopt, request, &pb::Lease::Stub::LeaseRevoke);
}

absl::StatusOr<pb::LeaseTimeToLiveResponse> Lease::TimeToLive(std::int64_t id, AttachedKeys keys,
                                                              const CallOptions& options) {
  pb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(keys == AttachedKeys::kInclude);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Lease::Stub::LeaseTimeToLive);
}

absl::StatusOr<pb::LeaseLeasesResponse> Lease::List(const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, std::nullopt, pb::LeaseLeasesRequest(),
                      &pb::Lease::Stub::LeaseLeases);
}

absl::StatusOr<pb::LeaseKeepAliveResponse> Lease::KeepAliveOnce(std::int64_t id, const CallOptions& options) {
  CallOptions rest = Bounded(options);
  rest.timeout -= rest.attempt_timeout;
  std::stop_source responded;
  if (caller_.endpoints().size() > 1 || rest.timeout.count() <= 0)
    return RenewOnOneStream(caller_, id, options, responded);
  // etcd's gRPC proxy drops a response that is faster than its own count of the requests, so a sole endpoint
  // gets a second stream. The first stays open, since its member may only be slow.
  auto first =
      std::async(std::launch::async, [&] { return RenewOnOneStream(caller_, id, options, responded); });
  if (first.wait_for(rest.attempt_timeout) == std::future_status::ready) return first.get();
  auto second = RenewOnOneStream(caller_, id, rest, responded);
  return second.ok() || absl::IsNotFound(second.status()) ? second : first.get();
}

grpc::Status LeaseNotFound() {
  return {grpc::StatusCode::NOT_FOUND, "etcdserver: requested lease not found"};
}

}  // namespace cairn::kv::client
