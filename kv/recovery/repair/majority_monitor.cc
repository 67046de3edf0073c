#include "kv/recovery/repair/majority_monitor.h"

#include <absl/time/clock.h>

#include "kv/integrity/repair/source_search.h"
#include "kv/recovery/repair/peer_client.h"
#include "kv/recovery/repair/report.h"

namespace cairn::kv::recovery {
namespace {

bool WaitForMajority(const KvDatabase& database, const DirectoryOwner& identity, const RepairHistory& history,
                     const raft::TlsCredentialsFor& tls, const raft::LineageTracker& lineage,
                     const std::stop_token& stop) {
  const raft::NodeId self = identity.member;
  RepairWaitLog log;
  for (; !stop.stop_requested(); SleepUnlessStopped(stop, std::chrono::seconds(1))) {
    const std::shared_ptr<const Members> members = database.members();
    if (!repair::HasQuorumWithout(members->config, self)) continue;
    repair::SourceSearch search(self, repair::PeerUrlsWithout(*members, self));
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

}  // namespace cairn::kv::recovery
