#include "raft/replica/leadership_transfer.h"

#include <algorithm>
#include <utility>

#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/core/quorum.h"

namespace cairn::raft {
namespace {

// Election timeouts without a completed write until the disk counts as stalled. That is 2.4 s by default,
// well beyond a merely slow write.
constexpr std::uint64_t kDiskStallTimeouts = 8;

// Election timeouts allowed for a transfer and the election that follows.
constexpr std::uint64_t kTransferTimeouts = 2;

}  // namespace

std::optional<NodeId> LeadershipTransfer::BestFollower() const {
  const CoreStatus status = core_.status();
  const PeerStatus* best = nullptr;
  for (const PeerStatus& peer : status.peers) {
    const bool eligible = peer.recently_active && !peer.lost_acknowledged &&
                          std::ranges::binary_search(status.config.voters, peer.id);
    if (eligible && (best == nullptr || peer.match > best->match)) best = &peer;
  }
  return best == nullptr ? std::nullopt : std::optional(best->id);
}

absl::StatusOr<NodeId> LeadershipTransfer::TransferTo(std::optional<NodeId> to) {
  if (!core_.is_leader()) return absl::FailedPreconditionError("this member does not lead");
  if (!to) to = BestFollower();
  if (!to) return absl::FailedPreconditionError("no follower is there to take over");
  CAIRN_RETURN_IF_ERROR(core_.TransferLeadership(*to));
  return *to;
}

void LeadershipTransfer::BeginStop(std::uint64_t tick) {
  if (TransferTo(std::nullopt).ok()) stop_waits_until_ = tick + kTransferTimeouts * election_ticks_;
}

bool LeadershipTransfer::transferring(std::uint64_t tick) const {
  return core_.is_leader() && tick < stop_waits_until_;
}

void LeadershipTransfer::CheckDisk(const LogQueue& log, std::uint64_t tick) {
  const std::optional<std::uint64_t> waits_since = log.waits_since();
  const std::uint64_t stall_ticks = kDiskStallTimeouts * election_ticks_;
  const bool stalled = waits_since && tick - *waits_since >= stall_ticks;
  if (stalled != std::exchange(stalled_, stalled)) stalled ? core_.StorageStalled() : core_.StorageResumed();

  const bool outrun = waits_since && core_.is_leader() && IsOutrun();
  outrun_since_ =
      outrun ? std::optional(std::max(outrun_since_.value_or(tick - 1), *waits_since)) : std::nullopt;
  // A disk whose last write took as long is slow, and a successor's may be no faster.
  if (outrun && tick - *outrun_since_ >= std::max(stall_ticks, 2 * log.last_write_ticks()))
    return HandOver(tick);
  resign_at_.reset();
}

// Whether a follower has synced more than this leader, and a quorum may be able to. A silent follower counts
// for that quorum, because the others may reach it.
bool LeadershipTransfer::IsOutrun() const {
  const CoreStatus status = core_.status();
  const auto is_ahead = [&](const PeerStatus& peer) { return peer.match > status.durable; };
  return std::ranges::any_of(
             status.peers,
             [&](const PeerStatus& peer) { return status.config.IsVoter(peer.id) && is_ahead(peer); }) &&
         QuorumAgrees(status.config, [&](NodeId id) {
           const auto peer = std::ranges::find(status.peers, id, &PeerStatus::id);
           return peer != status.peers.end() && (is_ahead(*peer) || !peer->recently_active);
         });
}

void LeadershipTransfer::HandOver(std::uint64_t tick) {
  if (!resign_at_ && TransferTo(std::nullopt).ok()) {
    CAIRN_PROBE("replica_disk_stalled_hands_over");
    resign_at_ = tick + kTransferTimeouts * election_ticks_;
  }
  if (resign_at_ && tick < *resign_at_) return;
  CAIRN_PROBE("replica_disk_stalled_resigns");
  core_.Resign();
}

}  // namespace cairn::raft
