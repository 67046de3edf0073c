#include "raft/replica/clock_rules.h"

#include <algorithm>
#include <utility>

#include "raft/core/quorum.h"

namespace cairn::raft {

std::uint64_t ClockRules::MaxGapMs(const ReplicaOptions& options) {
  // A pause of the leader counts against leases for this long, or for two heartbeats. It exceeds the
  // replica's deferred ticks.
  constexpr std::chrono::milliseconds kMinGap{300};
  const std::chrono::milliseconds election = options.core.election_ticks * options.tick;
  const std::chrono::milliseconds contact =
      std::max(kMinGap, 2 * options.core.heartbeat_ticks * options.tick);
  // Without calls only commits move the clock on, and operators choose the election timeout to cover one.
  return static_cast<std::uint64_t>(
      (options.service != nullptr ? std::min(contact, election) : election).count());
}

void ClockRules::Heard(NodeId peer) {
  if (std::ranges::count(heard_, peer) == 0) heard_.push_back(peer);
}

// Time counts while a client could renew: the log takes entries, and either none waits, or the leader
// responds to calls without its log. A log that has made no progress for seconds stops the clock all the
// same, because sessions need a commit to be renewed, and so do clients that write first.
void ClockRules::Run(const Turn& turn) {
  const bool serves_calls = std::exchange(run_tick_, turn.tick) != turn.tick && TakeQuorumContact() &&
                            options_.service != nullptr && core_.has_current_commit();
  const std::uint64_t stalled_ms =
      (turn.tick - progress_tick_) * static_cast<std::uint64_t>(options_.tick.count());
  if (turn.takes_entries && stalled_ms <= ClusterClock::kMaxIdleMs && (serves_calls || turn.is_all_applied))
    clock_.Run(turn.now);
}

// Each result of true needs new messages from a quorum.
bool ClockRules::TakeQuorumContact() {
  const auto was_heard = [this](NodeId id) {
    return id == options_.core.self || std::ranges::count(heard_, id) > 0;
  };
  if (!QuorumAgrees(core_.config(), was_heard)) return false;
  heard_.clear();
  return true;
}

}  // namespace cairn::raft
