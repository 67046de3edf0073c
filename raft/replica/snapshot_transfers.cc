#include "raft/replica/snapshot_transfers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

constexpr std::uint64_t kMaxBackOffTimeouts = 64;  // In election timeouts.

}  // namespace

void OutgoingSnapshots::Request(NodeId to, Term term, Index flushed, std::uint64_t tick) {
  Transfer& transfer = transfers_[to];
  // The core timed out on the receiver, or a transfer from an earlier term remains. The core repeats its
  // request after the transport reports the end.
  if (transfer.sending) return;
  if (tick < transfer.next) {
    CAIRN_PROBE("replica_snapshot_backed_off");
    transfer.wanted = true;
    return;
  }
  Start(to, transfer, term, flushed);
}

void OutgoingSnapshots::Start(NodeId to, Transfer& transfer, Term term, Index flushed) {
  transfer.wanted = false;
  transfer.sending = true;
  // The snapshot is opened later, at this index or above, so the pin covers all that the receiver needs.
  log_.Pin(to, flushed);
  peers_.SendSnapshot(to, term);
}

void OutgoingSnapshots::Ended(NodeId to, Outcome outcome, std::uint64_t tick) {
  const auto found = transfers_.find(to);
  if (found == transfers_.end()) return;
  Transfer& transfer = found->second;
  if (transfer.cancelled) {
    transfers_.erase(found);
    return;
  }
  transfer.sending = false;
  // Back off after success too: until the receiver catches up, the snapshot may prove too old.
  transfer.back_off =
      std::clamp(transfer.back_off * 2, election_ticks_, election_ticks_ * kMaxBackOffTimeouts);
  transfer.next = tick + transfer.back_off;
  if (outcome != Outcome::kReceived) log_.Unpin(to);
}

void OutgoingSnapshots::Cancel(NodeId to, Transfer& transfer) {
  if (std::exchange(transfer.cancelled, true)) return;
  peers_.CancelSnapshot(to);
}

void OutgoingSnapshots::Tick(const std::vector<PeerStatus>& peers, Term term, Index flushed,
                             std::uint64_t tick) {
  for (const NodeId to : log_.OversizedPins()) {
    CAIRN_PROBE("replica_snapshot_aborted");
    log_.Unpin(to);
    peers_.CancelSnapshot(to);
  }
  for (auto it = transfers_.begin(); it != transfers_.end();) {
    auto& [to, transfer] = *it;
    const auto peer = std::ranges::find(peers, to, &PeerStatus::id);
    const auto pin = log_.pins().find(to);
    const bool member = peer != peers.end();
    const bool replicates = member && peer->state == PeerStatus::State::kReplicate && !transfer.sending;
    const bool pinned = pin != log_.pins().end();
    // Reaching the snapshot's index is not enough: the state may have been flushed again during the transfer,
    // and unpinning releases the log up to there.
    const bool caught_up = replicates && (!pinned || peer->match >= flushed);
    if (replicates && pinned) log_.Pin(to, std::max(pin->second, peer->match));
    if (!member || caught_up) log_.Unpin(to);
    if (!member && transfer.sending) Cancel(to, transfer);
    it = caught_up || (!member && !transfer.sending) ? transfers_.erase(it) : std::next(it);
  }
  for (auto& [to, transfer] : transfers_) {
    if (transfer.wanted && tick >= transfer.next) Start(to, transfer, term, flushed);
  }
}

void OutgoingSnapshots::Stop() {
  std::erase_if(transfers_, [](const auto& entry) { return !entry.second.sending; });
  for (auto& [to, transfer] : transfers_) Cancel(to, transfer);
  log_.UnpinAll();
}

}  // namespace cairn::raft
