#include "kv/telemetry/log/event_logger.h"

#include <fmt/format.h>

#include "kv/telemetry/log/log.h"

namespace cairn::kv {

void EventLogger::LogChanges(const raft::GroupStatus& status, std::uint64_t snapshots) {
  if (status.disk_stalled != disk_stalled_) {
    disk_stalled_ = status.disk_stalled;
    if (disk_stalled_) {
      LogWarning("writes to the Raft log are stalled; this member will not campaign until they complete");
    } else {
      LogInfo("writes to the Raft log complete again");
    }
  }
  if (status.leader != leader_) {
    leader_ = status.leader;
    LogInfo(status.is_leader() ? "leading"
            : status.leader    ? "following"
                               : "no leader",
            {{"leader", status.leader ? fmt::format("{:x}", status.leader->value()) : "none"},
             {"term", fmt::to_string(status.term)}});
  }
  if (!announced_ && status.leader) {
    announced_ = true;
    LogInfo("serving", {{"clients", client_urls_}, {"peers", peer_urls_}});
  }
  if (snapshots != snapshots_) {
    snapshots_ = snapshots;
    LogInfo("a snapshot has replaced the state", {{"applied", fmt::to_string(status.applied)}});
  }
  std::erase_if(logged_lost_, [&](raft::NodeId member) { return !status.config.Contains(member); });
  for (const raft::NodeId member : status.lost_acknowledged) {
    if (!logged_lost_.insert(member).second) continue;
    LogError(
        "a member's log lacks entries that it had acknowledged: its disk ignores fsync, or an old copy was "
        "put back; "
        "put a new member in its place ('cairnctl member replace')",
        {{"member", fmt::format("{:x}", member.value())}});
  }
}

}  // namespace cairn::kv
