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

// Election timeouts without a completed write until a leader appends a probe.
constexpr std::uint64_t kProbeTimeouts = 2;

// Election timeouts allowed for a transfer and the election that follows, on quick disks.
constexpr std::uint64_t kTransferTimeouts = 2;
// The target syncs its last entries and then its term, each perhaps behind a sync in flight. The votes
// follow.
constexpr std::uint64_t kCommitsToCampaign = 4;
constexpr std::uint64_t kCommitsToTransfer = 6;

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
  CAIRN_RETURN_IF_ERROR(core_.TransferLeadership(*to, static_cast<int>(kCommitsToCampaign * commit_ticks_)));
  return *to;
}

std::uint64_t LeadershipTransfer::duration_ticks() const {
  return kTransferTimeouts * election_ticks_ + kCommitsToTransfer * commit_ticks_;
}

// Writes wait during a transfer, so a commit counts for no longer than a disk that is merely slow.
void LeadershipTransfer::TimeCommit(Index last, std::uint64_t tick) {
  const bool is_new = std::exchange(last_, last) != last;
  if (timed_ != Index{}) {
    const std::uint64_t waited = std::min(tick - timed_since_ - 1, kDiskStallTimeouts * election_ticks_ / 2);
    commit_ticks_ = core_.commit() >= timed_ ? waited : std::max(commit_ticks_, waited);
    if (core_.commit() < timed_ && core_.is_leader()) return;
  }
  timed_ = core_.is_leader() && is_new && last > core_.commit() ? last : Index{};
  timed_since_ = tick;
}

void LeadershipTransfer::BeginStop(std::uint64_t tick) {
  if (TransferTo(std::nullopt).ok()) stop_waits_until_ = tick + duration_ticks();
}

bool LeadershipTransfer::transferring(std::uint64_t tick) const {
  return core_.is_leader() && tick < stop_waits_until_;
}

void LeadershipTransfer::CheckDisk(std::optional<std::uint64_t> waits_since, std::uint64_t tick) {
  const std::uint64_t waited = tick - waits_since.value_or(tick);
  const bool stalled = waited >= kDiskStallTimeouts * election_ticks_;
  if (stalled != std::exchange(stalled_, stalled)) stalled ? core_.StorageStalled() : core_.StorageResumed();

  if (!core_.is_leader() || waited < kProbeTimeouts * election_ticks_) {
    probe_.reset();
    resign_at_.reset();
    return;
  }
  if (!probe_) Probe();
  if (stalled && IsOutrun()) HandOver(tick);
}

// A probe that is itself late gets none, or an idle cluster on slow disks would never stop writing.
void LeadershipTransfer::Probe() {
  const Index last = core_.status().last.index;
  if (last != last_no_op_) {
    Proposal proposal{.id = {}, .payload = no_op_};
    const ProposeResult result = core_.Propose({&proposal, 1}, ClusterTime{});
    if (result.accepted == 0) {
      if (result.rejection == ProposeRejection::kOverloaded) probe_ = last;
      return;
    }
    last_no_op_ = Next(last);
  }
  probe_ = Next(last);
}

// Whether a voter has synced the probe, and a quorum may be able to. A silent follower counts for that
// quorum, because the others may reach it.
bool LeadershipTransfer::IsOutrun() const {
  if (!probe_) return false;
  const CoreStatus status = core_.status();
  const auto is_ahead = [&](const PeerStatus& peer) {
    return status.config.IsVoter(peer.id) && peer.match >= *probe_;
  };
  return std::ranges::any_of(status.peers, is_ahead) && QuorumAgrees(status.config, [&](NodeId id) {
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
