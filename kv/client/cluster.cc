#include "kv/client/cluster.h"

namespace cairn::kv::client {

absl::StatusOr<pb::MemberListResponse> Cluster::MemberList(const CallOptions& options) {
  pb::MemberListRequest request;
  request.set_linearizable(true);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Cluster::Stub::MemberList);
}

absl::StatusOr<pb::MemberAddResponse> Cluster::MemberAdd(const std::vector<std::string>& peer_urls,
                                                         MemberKind kind, const CallOptions& options) {
  pb::MemberAddRequest request;
  request.mutable_peerurls()->Assign(peer_urls.begin(), peer_urls.end());
  request.set_islearner(kind == MemberKind::kLearner);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Cluster::Stub::MemberAdd);
}

absl::StatusOr<pb::MemberRemoveResponse> Cluster::MemberRemove(std::uint64_t member,
                                                               const CallOptions& options) {
  pb::MemberRemoveRequest request;
  request.set_id(member);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Cluster::Stub::MemberRemove);
}

absl::StatusOr<pb::MemberUpdateResponse> Cluster::MemberUpdate(std::uint64_t member,
                                                               const std::vector<std::string>& peer_urls,
                                                               const CallOptions& options) {
  pb::MemberUpdateRequest request;
  request.set_id(member);
  request.mutable_peerurls()->Assign(peer_urls.begin(), peer_urls.end());
  return caller_.Call(CallKind::kRepeatable, options, std::nullopt, request,
                      &pb::Cluster::Stub::MemberUpdate);
}

absl::StatusOr<pb::MemberPromoteResponse> Cluster::MemberPromote(std::uint64_t learner,
                                                                 const CallOptions& options) {
  pb::MemberPromoteRequest request;
  request.set_id(learner);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Cluster::Stub::MemberPromote);
}

absl::StatusOr<v1::ReplaceResponse> Cluster::MemberReplace(std::uint64_t old_member, std::uint64_t learner,
                                                           const CallOptions& options) {
  v1::ReplaceRequest request;
  request.set_old_member(old_member);
  request.set_new_member(learner);
  return caller_.Call(CallKind::kRepeatable, options, std::nullopt, request, &v1::Members::Stub::Replace);
}

absl::StatusOr<v1::ResizeResponse> Cluster::Resize(std::uint32_t size, const CallOptions& options) {
  v1::ResizeRequest request;
  request.set_size(size);
  return caller_.Call(CallKind::kRepeatable, options, std::nullopt, request, &v1::Members::Stub::Resize);
}

absl::StatusOr<std::vector<Endpoint>> ClientEndpoints(const pb::MemberListResponse& members,
                                                      const TlsCredentials& tls) {
  std::vector<Endpoint> endpoints;
  for (const pb::Member& member : members.members()) {
    for (const std::string& url : member.clienturls()) {
      absl::StatusOr<Endpoint> endpoint = ParseEndpoint(url, tls);
      if (!endpoint.ok()) return endpoint.status();
      endpoints.push_back(*std::move(endpoint));
    }
  }
  return endpoints;
}

}  // namespace cairn::kv::client
