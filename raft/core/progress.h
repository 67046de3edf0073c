#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/message.h"
#include "raft/core/options.h"

namespace cairn::raft {

// The unacknowledged appends to one peer: a flow-control window bounded in messages and bytes. A ring buffer
// that allocates only to grow.
class Inflight {
 public:
  Inflight(std::size_t max_appends, std::size_t max_bytes)
      : max_appends_(max_appends), max_bytes_(max_bytes) {}

  // Records an append that ends at `last`. REQUIRES: !full(); `last` increases.
  void Add(Index last, std::size_t bytes);

  void FreeUpTo(Index match);

  // Frees one slot without an acknowledgement, which may have been lost.
  void FreeOldest();

  void Clear();

  // Checked before an append is added, so that one larger than the limit can still be sent.
  [[nodiscard]] bool full() const { return count_ >= max_appends_ || bytes_ >= max_bytes_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Append {
    Index last;
    std::size_t bytes = 0;
  };

  [[nodiscard]] const Append& front() const { return ring_[start_]; }
  void PopFront();
  void Grow();

  std::size_t max_appends_;
  std::size_t max_bytes_;
  std::vector<Append> ring_;  // Invariant: count_ <= ring_.size() <= max_appends_.
  std::size_t start_ = 0;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;  // Sum over the ring.
};

// The leader's replication state for one peer.
//
//   probe      the last matching index is unknown: one append is in flight at a time
//   replicate  the logs agree up to match(): appends are pipelined within the window
//   snapshot   the peer needs compacted entries: no appends until the snapshot arrives or fails
class Progress {
 public:
  enum class State : std::uint8_t { kProbe, kReplicate, kSnapshot };

  Progress(Index next, const CoreOptions& options)
      : next_(next), inflight_(options.max_inflight_appends, options.max_inflight_bytes) {}

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Index match() const { return match_; }
  [[nodiscard]] Index next() const { return next_; }
  [[nodiscard]] const Inflight& inflight() const { return inflight_; }

  // Whether flow control allows an append.
  [[nodiscard]] bool CanSend() const;
  // Whether to send an append even without entries, as a probe or to update the commit index.
  [[nodiscard]] bool NeedsEmptyAppend(Index commit) const;

  // Whether the next append repeats a probe of many bytes. It then carries no entries: heartbeats overtake
  // the first on a thin link, and each reply would queue another copy behind it.
  [[nodiscard]] bool RepeatsLargeProbe() const { return state_ == State::kProbe && sent_large_probe_; }

  // Records a sent append of `count` entries from next() on, with `bytes` of payload.
  void OnSent(std::uint64_t count, std::size_t bytes, Index commit);

  // Records an acknowledgement up to `match`. `first_usable` is the base of the leader's log. Returns false
  // for a stale or duplicate reply.
  bool OnAccepted(Index match, Index first_usable);

  // Records the rejection of an append that followed `rejected`; the logs match up to `match_hint` at most.
  // Returns false for a stale reply. Also returns false if the peer had acknowledged `rejected`: then only
  // lost_acknowledged() changes, and the next probe waits for a heartbeat.
  bool OnRejected(Index rejected, Index match_hint);

  // Records a periodic heartbeat, whose reply may resume paused replication.
  void OnHeartbeatSent() { may_resume_ = true; }

  // Allows another probe, or one append beyond a full window, once per OnHeartbeatSent(). `last` is the
  // leader's last index.
  void OnHeartbeatReply(Index last);

  // The appends in flight are still on their way, so a heartbeat reply must not widen a full window.
  void OnCongested();

  void OnUnreachable();
  void OnSnapshotNeeded() { BecomeSnapshot(); }
  void OnSnapshotReceived(Index index);
  void OnSnapshotFailed();

  // The peer lacks entries that it acknowledged: its disk lost synced writes or was rolled back. This leader
  // cannot repair it, because a match index never decreases.
  [[nodiscard]] bool lost_acknowledged() const { return lost_acknowledged_; }

  bool recently_active = true;  // Responded since the last quorum check, or is new.
  bool active_before = false;   // The value of recently_active at the last quorum check.
  int reconnect_ticks = 0;      // What is left of CoreOptions::reconnect_ticks.
  ReadRound confirmed_round;    // The latest read round that the peer confirmed.

 private:
  void BecomeProbe(Index next);
  void BecomeReplicate();
  void BecomeSnapshot();

  State state_ = State::kProbe;
  Index match_;                    // Highest index known to agree and to be durable there.
  Index next_;                     // The first entry to send. Invariant: match_ < next_.
  Index sent_commit_;              // The highest commit index that an append since the last probe carried.
  bool probe_in_flight_ = false;   // Probe state: paused until an append or heartbeat reply.
  bool sent_large_probe_ = false;  // From next_ on.
  bool force_append_ = true;       // Send an append even if it is empty.
  bool may_resume_ = false;        // A periodic heartbeat awaits its reply.
  bool lost_acknowledged_ = false;
  Inflight inflight_;  // Replicate only; empty otherwise.
};

}  // namespace cairn::raft
