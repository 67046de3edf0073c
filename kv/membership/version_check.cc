#include "kv/membership/version_check.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>

#include "cairn/members.grpc.pb.h"
#include "raft/base/sabotage.h"

namespace cairn::kv {
namespace {

std::optional<ClusterVersion> SupportedBy(const MemberInfo& member, const raft::TlsCredentialsFor& tls) {
  for (const std::string& url : member.peer_urls) {
    const absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = DialMember(url, tls);
    if (!channel.ok()) continue;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
    cairn::v1::VersionResponse response;
    const grpc::Status status = cairn::v1::Members::NewStub(*channel)->Version(&context, {}, &response);
    if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) return kFirstClusterVersion;
    if (status.ok() && response.header().member_id() == member.id.value())
      return response.supported_cluster_version();
  }
  return std::nullopt;
}

}  // namespace

absl::Status CheckMembersSupport(ClusterVersion version, const Members& members, raft::NodeId self,
                                 const raft::TlsCredentialsFor& tls) {
  for (const MemberInfo& member : members.members) {
    if (member.id == self || Sabotaged("raise-the-cluster-version-unasked")) continue;
    const std::optional<ClusterVersion> supported = SupportedBy(member, tls);
    // A member that was added but has not started is checked when it joins.
    if (!supported && !member.incarnation && !members.config.IsVoter(member.id)) continue;
    if (supported >= version) continue;
    return absl::FailedPreconditionError(fmt::format(
        "etcdserver: the request needs cluster version {}, but member {:x} {}", version, member.id,
        supported ? fmt::format("supports only version {}: upgrade it", *supported)
                  : "does not respond to say which it supports: start it or remove it"));
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv
