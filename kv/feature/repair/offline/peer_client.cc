#include "kv/feature/repair/offline/peer_client.h"

#include <absl/time/clock.h>

#include <chrono>
#include <utility>

#include "kv/feature/repair/offline/report.h"
#include "kv/feature/repair/protocol/source_search.h"
#include "raft/base/status.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::repair {
namespace {

std::chrono::seconds RepairTimeoutOf(const v1::RepairRequest& request) {
  return std::chrono::seconds(request.has_fence() || request.has_digest_at() ? 3 : 60);
}

Response RepairResponseOf(Response result) {
  // Any member may respond at a URL; the procedure goes by the ID in the header.
  if (result.ok() ? !result->has_header() : absl::IsUnimplemented(result.status()))
    return absl::UnavailableError("its version does not serve repairs");
  return result;
}

}  // namespace

absl::Status RunOnPeers(Procedure& procedure, const DirectoryOwner& self, const raft::TlsCredentialsFor& tls,
                        const raft::Lineage& lineage, const std::stop_token& stop) {
  PeerCaller caller(tls);
  std::vector<Response> responses;
  while (!stop.stop_requested()) {
    CAIRN_ASSIGN_OR_RETURN(RepairCall call, procedure.Step(responses));
    if (call.urls.empty()) return absl::OkStatus();
    call.request.set_cluster(self.cluster.value());
    call.request.set_member(self.member.value());
    call.request.set_incarnation(self.incarnation.value());
    if (lineage != raft::Lineage()) raft::ToWire(lineage, *call.request.mutable_lineage());

    responses.clear();
    auto results = caller.CallAll<v1::RepairResponse>(
        {call.urls.begin(), call.urls.end()},
        {.path = kRepairPath, .message = call.request, .timeout = RepairTimeoutOf(call.request)});
    for (const std::string& url : call.urls) {
      if (auto result = results.extract(url))
        responses.push_back(RepairResponseOf(std::move(result.mapped())));
    }
  }
  return absl::CancelledError("the member is stopping");
}

namespace {

bool WaitForMajority(const KvDatabase& database, const DirectoryOwner& identity, const RepairHistory& history,
                     const raft::TlsCredentialsFor& tls, const raft::LineageTracker& lineage,
                     const std::stop_token& stop) {
  const raft::NodeId self = identity.member;
  RepairWaitLog log;
  for (; !stop.stop_requested(); SleepUnlessStopped(stop, std::chrono::seconds(1))) {
    const std::shared_ptr<const Members> members = database.members();
    if (!HasQuorumWithout(members->config, self)) continue;
    SourceSearch search(self, PeerUrlsWithout(*members, self));
    absl::Status status = CheckBackoff(history);
    if (status.ok()) status = RunOnPeers(search, identity, tls, lineage.known(), stop);
    if (status.ok()) return true;
    if (!stop.stop_requested()) log.Log(status);
  }
  return false;
}

}  // namespace

MajorityMonitor::MajorityMonitor(const KvDatabase& database, const DirectoryOwner& identity,
                                 const RepairHistory& history, const raft::TlsCredentialsFor& tls,
                                 const raft::LineageTracker& lineage)
    : thread_(Thread::kInheritedName,
              [this, &database, &identity, &history, tls, &lineage](const std::stop_token& stop) {
                can_repair_ = WaitForMajority(database, identity, history, tls, lineage, stop);
              }) {}

}  // namespace cairn::kv::repair
