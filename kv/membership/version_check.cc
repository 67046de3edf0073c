#include "kv/membership/version_check.h"

#include <absl/strings/cord.h>
#include <fmt/format.h>

#include <chrono>
#include <optional>

#include "cairn/members.pb.h"
#include "kv/model/text.h"

namespace cairn::kv {
namespace {

constexpr char kEarlierReleasePayload[] = "cairn/earlier-release";

std::optional<ClusterVersion> SupportedBy(const MemberInfo& member, const raft::TlsCredentialsFor& tls) {
  for (const std::string& url : member.peer_urls) {
    const auto response =
        PeerCaller(tls).Call<cairn::v1::VersionResponse>(url, {.path = "/cairn.v1.Members/Version",
                                                               .message = cairn::v1::VersionRequest(),
                                                               .timeout = std::chrono::seconds(2)});
    if (absl::IsUnimplemented(response.status())) return kFirstClusterVersion;
    if (response.ok() && response->header().member_id() == member.id.value())
      return response->supported_cluster_version();
  }
  return std::nullopt;
}

}  // namespace

absl::Status CheckMembersSupport(ClusterVersion version, const Members& members, raft::NodeId self,
                                 const raft::TlsCredentialsFor& tls) {
  for (const MemberInfo& member : members.members) {
    if (member.id == self) continue;
    const std::optional<ClusterVersion> supported = SupportedBy(member, tls);
    // A member that was added but has not started is checked when it joins.
    if (!supported && !member.incarnation && !members.config.IsVoter(member.id)) continue;
    if (supported >= version) continue;
    absl::Status status = absl::FailedPreconditionError(fmt::format(
        "etcdserver: the request needs cluster version {}, but member {:x}{} {}", version, member.id,
        member.name.empty() ? "" : fmt::format(" ({})", EscapeUnprintable(member.name)),
        supported ? fmt::format("supports only version {}: upgrade it", *supported)
                  : "does not respond to say which it supports: start it or remove it"));
    if (supported) status.SetPayload(kEarlierReleasePayload, absl::Cord());
    return status;
  }
  return absl::OkStatus();
}

bool NamesAnEarlierRelease(const absl::Status& status) {
  return status.GetPayload(kEarlierReleasePayload).has_value();
}

}  // namespace cairn::kv
