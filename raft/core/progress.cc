#include "raft/core/progress.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {

void Inflight::Add(Index last, std::size_t bytes) {
  CAIRN_ASSERT(!full(), "count={} bytes={}", count_, bytes_);
  if (count_ == ring_.size()) Grow();
  if (count_ > 0) {
    const Append& newest = ring_[(start_ + count_ - 1) % ring_.size()];
    CAIRN_ASSERT(newest.last < last, "last={} newest={}", last, newest.last);
  }
  ring_[(start_ + count_) % ring_.size()] = {.last = last, .bytes = bytes};
  ++count_;
  bytes_ += bytes;
}

void Inflight::FreeUpTo(Index match) {
  while (count_ > 0 && front().last <= match) PopFront();
}

void Inflight::FreeOldest() {
  if (count_ > 0) PopFront();
}

void Inflight::Clear() {
  start_ = 0;
  count_ = 0;
  bytes_ = 0;
}

void Inflight::PopFront() {
  CAIRN_ASSERT(bytes_ >= front().bytes, "bytes={} front={}", bytes_, front().bytes);
  bytes_ -= front().bytes;
  start_ = (start_ + 1) % ring_.size();
  --count_;
}

void Inflight::Grow() {
  std::vector<Append> larger(std::min(max_appends_, std::max<std::size_t>(8, ring_.size() * 2)));
  for (std::size_t i = 0; i < count_; ++i) larger[i] = ring_[(start_ + i) % ring_.size()];
  ring_ = std::move(larger);
  start_ = 0;
}

bool Progress::CanSend() const {
  switch (state_) {
    case State::kProbe:
      return !probe_in_flight_;
    case State::kReplicate:
      return !inflight_.full();
    case State::kSnapshot:
      return false;
  }
  return false;
}

bool Progress::NeedsEmptyAppend(Index commit) const {
  return force_append_ || (state_ == State::kReplicate && sent_commit_ < commit);
}

void Progress::OnSent(std::uint64_t count, std::size_t bytes, Index commit) {
  CAIRN_ASSERT(CanSend(), "match={} next={} inflight={}", match_, next_, inflight_.count());
  force_append_ = false;
  sent_commit_ = std::max(sent_commit_, commit);
  if (state_ == State::kProbe) {
    // next_ advances only when the peer accepts the probe.
    probe_in_flight_ = true;
    constexpr std::size_t kLargeProbeBytes = 1024;
    sent_large_probe_ |= bytes >= kLargeProbeBytes;
    return;
  }
  if (count == 0) return;
  next_ = Index{next_.value() + count};
  inflight_.Add(Previous(next_), bytes);
}

bool Progress::OnAccepted(Index match, Index first_usable) {
  if (match <= match_ && state_ != State::kProbe) return false;
  // Even a stale acknowledgement ends probing: it shows that the peer is reachable and its log matches.
  const bool advanced = match > match_ || state_ == State::kProbe;
  if (match >= match_) lost_acknowledged_ = false;
  match_ = std::max(match_, match);
  next_ = std::max(next_, cairn::Next(match_));
  switch (state_) {
    case State::kProbe:
      BecomeReplicate();
      break;
    case State::kReplicate:
      inflight_.FreeUpTo(match_);
      break;
    case State::kSnapshot:
      // The snapshot arrived or the peer caught up otherwise, so appends can resume.
      if (match_ >= first_usable) BecomeReplicate();
      break;
  }
  return advanced;
}

bool Progress::OnRejected(Index rejected, Index match_hint) {
  if (rejected == Index{}) return false;  // Index 0 always matches.
  switch (state_) {
    case State::kReplicate:
      if (rejected <= match_) return false;
      break;
    case State::kProbe:
      if (cairn::Next(rejected) != next_) return false;
      if (rejected <= match_) {
        // No lower index can be tried, since match_ may be committed. An immediate retry would be a busy
        // loop.
        lost_acknowledged_ = true;
        return false;
      }
      break;
    case State::kSnapshot:
      return false;
  }
  BecomeProbe(cairn::Next(std::max(match_, std::min(match_hint, Previous(rejected)))));
  return true;
}

void Progress::OnHeartbeatReply(Index last) {
  // Heartbeats for reads are as frequent as reads. If their replies resumed replication, a peer with a
  // hanging disk would be flooded with appends and probes.
  if (state_ == State::kSnapshot || !std::exchange(may_resume_, false)) return;
  switch (state_) {
    case State::kProbe:
      probe_in_flight_ = false;
      force_append_ = true;
      break;
    case State::kReplicate:
      if (inflight_.full()) inflight_.FreeOldest();
      // An empty append detects lost entries without resending them.
      if (match_ < last) force_append_ = true;
      break;
    case State::kSnapshot:
      break;
  }
}

void Progress::OnCongested() {
  recently_active = true;
  if (inflight_.full()) may_resume_ = false;
}

void Progress::OnUnreachable() {
  // The appends in flight are probably lost.
  if (state_ == State::kReplicate) BecomeProbe(cairn::Next(match_));
}

void Progress::OnSnapshotReceived(Index index) {
  if (state_ != State::kSnapshot) return;
  // The installation may still fail, so probe.
  BecomeProbe(cairn::Next(std::max(match_, index)));
  probe_in_flight_ = true;
}

void Progress::OnSnapshotFailed() {
  if (state_ != State::kSnapshot) return;
  BecomeProbe(cairn::Next(match_));
  // Wait for a heartbeat reply before retrying.
  probe_in_flight_ = true;
}

void Progress::BecomeProbe(Index next) {
  CAIRN_ASSERT(next > match_, "next={} match={}", next, match_);
  state_ = State::kProbe;
  next_ = next;
  sent_commit_ = Index{};
  sent_large_probe_ = false;
  probe_in_flight_ = false;
  force_append_ = true;
  inflight_.Clear();
}

void Progress::BecomeReplicate() {
  state_ = State::kReplicate;
  next_ = cairn::Next(match_);
  probe_in_flight_ = false;
  inflight_.Clear();
}

void Progress::BecomeSnapshot() {
  state_ = State::kSnapshot;
  probe_in_flight_ = false;
  force_append_ = false;
  inflight_.Clear();
}

}  // namespace cairn::raft
