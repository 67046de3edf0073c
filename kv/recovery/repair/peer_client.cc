#include "kv/recovery/repair/peer_client.h"

#include <chrono>
#include <utility>

#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::recovery {
namespace {

std::chrono::seconds RepairTimeoutOf(const v1::RepairRequest& request) {
  return std::chrono::seconds(request.has_fence() || request.has_digest_at() ? 3 : 60);
}

repair::Response RepairResponseOf(repair::Response result) {
  // Any member may respond at a URL; the procedure goes by the ID in the header.
  if (result.ok() ? !result->has_header() : absl::IsUnimplemented(result.status()))
    return absl::UnavailableError("its version does not serve repairs");
  return result;
}

}  // namespace

absl::Status RunOnPeers(repair::Procedure& procedure, const DirectoryOwner& self,
                        const raft::TlsCredentialsFor& tls, const raft::Lineage& lineage,
                        const std::stop_token& stop) {
  PeerCaller caller(tls);
  std::vector<repair::Response> responses;
  while (!stop.stop_requested()) {
    CAIRN_ASSIGN_OR_RETURN(repair::RepairCall call, procedure.Step(responses));
    if (call.urls.empty()) return absl::OkStatus();
    call.request.set_cluster(self.cluster.value());
    call.request.set_member(self.member.value());
    call.request.set_incarnation(self.incarnation.value());
    if (lineage != raft::Lineage()) raft::ToWire(lineage, *call.request.mutable_lineage());

    responses.clear();
    auto results = caller.CallAll<v1::RepairResponse>(
        {call.urls.begin(), call.urls.end()},
        {.path = repair::kRepairPath, .message = call.request, .timeout = RepairTimeoutOf(call.request)});
    for (const std::string& url : call.urls) {
      if (auto result = results.extract(url))
        responses.push_back(RepairResponseOf(std::move(result.mapped())));
    }
  }
  return absl::CancelledError("the member is stopping");
}

}  // namespace cairn::kv::recovery
