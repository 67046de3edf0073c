#include "kv/node/etcd_log_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {

void EtcdLogLines::Step(Status status, const raft::TransportStats& transport,
                        std::chrono::steady_clock::time_point now) {
  std::erase_if(connected_, [&](raft::NodeId id) {
    return std::ranges::count(transport.peers, id, &raft::PeerStats::id) == 0;
  });
  for (const raft::PeerStats& peer : transport.peers) {
    if (!peer.connected || !connected_.insert(peer.id).second) continue;
    LogInfo("established TCP streaming connection with remote peer",
            {{"remote-peer-id", fmt::format("{:x}", peer.id.value())}});
  }
  if (status.ready && !std::exchange(ready_, true)) LogInfo("ready to serve client requests");
  // A script may delete the data after the next line, so the other peers get time to accept this member, and
  // the survey to find a split history, of which this may be the only copy.
  if (!rejected_by_other_cluster_ || ready_ || !connected_.empty()) return;
  if (!report_mismatch_at_) report_mismatch_at_ = now + std::chrono::seconds(5);
  if (now < *report_mismatch_at_ && !status.split_history) return;
  report_mismatch_at_ = std::chrono::steady_clock::time_point::max();
  LogWarning("no peer accepts this member",
             {{"error", status.split_history ? "split history" : "cluster ID mismatch"}});
}

}  // namespace cairn::kv::node
