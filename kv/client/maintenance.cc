#include "kv/client/maintenance.h"

#include "kv/client/login.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

absl::StatusOr<pb::StatusResponse> Maintenance::Status(std::size_t endpoint, const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, endpoint, pb::StatusRequest(),
                      &pb::Maintenance::Stub::Status);
}

absl::StatusOr<v1::VersionResponse> Maintenance::Version(std::size_t endpoint, const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, endpoint, v1::VersionRequest(), &v1::Members::Stub::Version);
}

absl::StatusOr<pb::HashKVResponse> Maintenance::HashKv(std::size_t endpoint, std::int64_t revision,
                                                       const CallOptions& options) {
  pb::HashKVRequest request;
  request.set_revision(revision);
  return caller_.Call(CallKind::kRead, options, endpoint, request, &pb::Maintenance::Stub::HashKV);
}

absl::StatusOr<v1::DigestResponse> Maintenance::Digest(std::size_t endpoint, std::uint64_t index,
                                                       const CallOptions& options) {
  v1::DigestRequest request;
  request.set_index(index);
  return caller_.Call(CallKind::kRead, options, endpoint, request, &v1::Integrity::Stub::Digest);
}

absl::StatusOr<pb::MoveLeaderResponse> Maintenance::MoveLeader(std::size_t endpoint, std::uint64_t target,
                                                               const CallOptions& options) {
  pb::MoveLeaderRequest request;
  request.set_targetid(target);
  return caller_.Call(CallKind::kWrite, options, endpoint, request, &pb::Maintenance::Stub::MoveLeader);
}

absl::StatusOr<pb::DefragmentResponse> Maintenance::Defragment(std::size_t endpoint,
                                                               const CallOptions& options) {
  return caller_.Call(CallKind::kRepeatable, options, endpoint, pb::DefragmentRequest(),
                      &pb::Maintenance::Stub::Defragment);
}

absl::Status Maintenance::Snapshot(std::size_t endpoint, const CallOptions& options, TakeSnapshotPart take) {
  // A unary call first, so that an unreachable member gives the usual error within the usual timeout.
  if (absl::Status status = Status(endpoint, options).status(); !status.ok()) return status;
  Endpoints& endpoints = caller_.endpoints();
  CallToken token(endpoints.login());
  bool begun = false;
  const auto receive = [&](const pb::SnapshotResponse& part) {
    begun = true;
    return take(part);
  };
  while (true) {
    grpc::ClientContext context;
    CAIRN_RETURN_IF_ERROR(
        ToStatus(token.Attach(endpoint, options.timeout, context), endpoints.name(endpoint)));
    absl::Status status = ReceiveSnapshot(endpoints.channel(endpoint), context, endpoints.name(endpoint),
                                          options.timeout, receive);
    if (begun || !token.MaybeRefresh(ErrorOf(status))) return status;
  }
}

absl::StatusOr<pb::AlarmResponse> Maintenance::Alarms(const CallOptions& options) {
  pb::AlarmRequest request;
  request.set_action(pb::AlarmRequest::GET);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Maintenance::Stub::Alarm);
}

absl::StatusOr<pb::AlarmResponse> Maintenance::Disarm(const pb::AlarmMember& alarm,
                                                      const CallOptions& options) {
  pb::AlarmRequest request;
  request.set_action(pb::AlarmRequest::DEACTIVATE);
  request.set_memberid(alarm.memberid());
  request.set_alarm(alarm.alarm());
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Maintenance::Stub::Alarm);
}

absl::Status Maintenance::Health(std::size_t endpoint, const CallOptions& options) {
  // Any key will do; this is the one etcdctl asks for.
  pb::RangeRequest request;
  request.set_key("health");
  const absl::Status status =
      caller_.Call(CallKind::kRead, options, endpoint, request, &pb::KV::Stub::Range).status();
  // A denied read has still reached a quorum.
  return absl::IsPermissionDenied(status) ? absl::OkStatus() : status;
}

}  // namespace cairn::kv::client
