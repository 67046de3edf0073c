#include "kv/recovery/repair/peer_client.h"

#include <chrono>
#include <map>

#include "kv/api/protocol/peer_calls.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::recovery {
namespace {

std::chrono::seconds RepairTimeoutOf(const v1::RepairRequest& request) {
  return std::chrono::seconds(request.has_fence() || request.has_digest_at() ? 3 : 60);
}

repair::Response RepairResponseOf(api::PeerResult<v1::RepairResponse>& result) {
  // Any member may respond at a URL; the procedure goes by the ID in the header.
  if (result.response.has_header()) return std::move(result.response);
  if (result.unimplemented() || result.status.ok())
    return absl::UnavailableError("its version does not serve repairs");
  return absl::Status(static_cast<absl::StatusCode>(result.status.error_code()),
                      result.status.error_message());
}

}  // namespace

absl::Status RunOnPeers(repair::Procedure& procedure, const Identity& self,
                        const raft::TlsCredentialsFor& tls, const raft::Lineage& lineage,
                        const std::stop_token& stop) {
  std::map<std::string, absl::StatusOr<std::shared_ptr<grpc::Channel>>> channels;
  std::vector<repair::Response> responses;
  while (!stop.stop_requested()) {
    CAIRN_ASSIGN_OR_RETURN(repair::Call call, procedure.Step(responses));
    if (call.urls.empty()) return absl::OkStatus();
    call.request.set_cluster(self.cluster.value());
    call.request.set_member(self.member.value());
    call.request.set_incarnation(self.incarnation.value());
    if (lineage != raft::Lineage()) raft::ToWire(lineage, *call.request.mutable_lineage());

    responses.clear();
    std::vector<api::PeerTarget> targets;
    for (const std::string& url : call.urls) {
      auto& channel = channels[url];
      if (!channel.ok()) channel = DialMember(url, tls);
      if (channel.ok()) {
        targets.push_back({.url = url, .channel = *channel});
      } else {
        responses.emplace_back(channel.status());
      }
    }
    for (auto& result : api::CallPeers<v1::RepairResponse>(targets, repair::kRepairPath, call.request,
                                                           RepairTimeoutOf(call.request))) {
      responses.push_back(RepairResponseOf(result));
    }
  }
  return absl::CancelledError("the member is stopping");
}

}  // namespace cairn::kv::recovery
