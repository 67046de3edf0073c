#include "kv/client/lease.h"

#include <algorithm>
#include <chrono>

namespace cairn::kv::client {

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
  pb::LeaseKeepAliveRequest request;
  request.set_id(id);
  pb::LeaseKeepAliveResponse response;
  std::chrono::milliseconds patience = Bounded(options).attempt_timeout;
  const auto renew = [&](pb::Lease::Stub& stub, grpc::ClientContext& context) -> grpc::Status {
    // Even a sole endpoint gets a new stream: etcd's gRPC proxy drops a response that is faster than its own
    // count of the requests.
    context.set_deadline(std::min(context.deadline(), std::chrono::system_clock::now() + patience));

    // A member without a leader then fails at once, which triggers failover.
    RequireLeader(context);
    const auto stream = stub.LeaseKeepAlive(&context);
    stream->Write(request);
    // No half-close: etcd's gRPC proxy would end the stream without a response.
    const bool responded = stream->Read(&response);
    if (responded) context.TryCancel();
    grpc::Status end = stream->Finish();
    if (end.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) patience = Bounded(2 * patience);
    if (responded && response.id() != id)
      return {grpc::StatusCode::UNAVAILABLE, "the response is not for this lease"};
    if (responded) return response.ttl() > 0 ? grpc::Status::OK : LeaseNotFound();
    if (!end.ok()) return end;
    return {grpc::StatusCode::UNAVAILABLE, "the server ended the stream without a response"};
  };
  absl::Status status =
      caller_.Converse<pb::Lease::Stub>(CallKind::kRepeatable, options, std::nullopt, renew);
  if (!status.ok()) return status;
  return response;
}

grpc::Status LeaseNotFound() {
  return {grpc::StatusCode::NOT_FOUND, "etcdserver: requested lease not found"};
}

}  // namespace cairn::kv::client
