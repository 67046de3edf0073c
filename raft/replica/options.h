#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/core/options.h"
#include "raft/replica/fairness/flow.h"
#include "raft/replica/priority.h"

namespace cairn::raft {

class LeaderService;
class LineageTracker;

// Sizes and intervals of one replica. The defaults suit production; tests make them small.
struct ReplicaOptions {
  CoreOptions core;
  ClusterId cluster;

  // Identifies this process in proposal IDs, so that an entry from before a restart never matches a new
  // proposal. The owner picks it at random on each start; never 0.
  std::uint64_t origin = 0;

  // Made from the same restored state as the replica, and outlives it. Null: lost disks go unnoticed.
  LineageTracker* lineage = nullptr;
  LeaderService* service = nullptr;  // Outlives the replica. Null: Group::CallLeader() is unimplemented.

  std::chrono::milliseconds tick{10};  // Duration of one tick of `core`.

  // The first election of a new cluster begins as soon as all founders are connected.
  bool hastens_first_election = false;

  // A leader holds ordinary proposals until its last batch has committed, but at most for this time after
  // that batch has left. 0: each turn makes a batch.
  std::chrono::milliseconds max_batch_hold{0};

  // A request fails with kTimeout after this time plus two election timeouts.
  std::chrono::milliseconds request_timeout{5000};

  PriorityOf priority_of = AllOrdinary;
  KeysOf keys_of = OneKey;
  Payload no_op = {};  // A command that changes nothing, for the replica's own use.

  std::size_t max_payload_bytes = 8 << 20;
  std::size_t max_pending_proposals = 65536;  // Local proposals; more fail with kOverloaded.
  std::size_t max_pending_bytes = 64 << 20;   // The payload bytes of local proposals.
  std::size_t max_pending_reads =
      65536;  // Local reads; more fail with kOverloaded. Likewise calls to the leader.
  // Limits local proposals sent to the leader (possibly this member) and not yet committed. The rest stay
  // queued, where urgent proposals and quiet flows can overtake them.
  std::size_t max_sent_bytes = 8 << 20;

  // Limits on committed but unapplied entries, and on log writes in flight. Above any of them, a leader
  // rejects local and forwarded proposals (kOverloaded), and a follower drops appends.
  std::size_t max_unapplied_entries = 65536;
  std::size_t max_unapplied_bytes = 32 << 20;  // Delays a follower's reads; the leader cannot see it.
  std::size_t max_unpersisted_bytes = 128 << 20;
  // Limits the peer messages in the inbox; the excess is dropped. One batch always fits.
  std::size_t max_inbox_peer_bytes = 256 << 20;

  // A snapshot point (flush of the state, release of the log) comes when `snapshot_count` entries have been
  // applied since the last one AND either `snapshot_bytes` wait to be flushed or `snapshot_interval` has
  // passed; or at once when `max_log_bytes` have been applied since.
  std::uint64_t snapshot_count = 10000;
  std::uint64_t snapshot_bytes = 16 << 20;
  std::chrono::milliseconds snapshot_interval{5000};
  std::uint64_t max_log_bytes = 256 << 20;

  // Log retained before a snapshot point, so that a slow follower needs no snapshot. Both limits apply.
  std::uint64_t margin_entries = 5000;
  std::uint64_t margin_bytes = 64 << 20;

  // Limits the log retained for a snapshot receiver. A transfer that needs more is aborted and retried with
  // exponential backoff.
  std::uint64_t max_pinned_bytes = 512 << 20;

  // A leader throttles ordinary commands to `throttled_bytes_per_second` while an active follower lags by
  // more than `max_lag_bytes`, the state machine has a compaction backlog, or a snapshot receiver pins over
  // half of `max_pinned_bytes`. Up to that half, the log is retained for every active follower.
  std::uint64_t max_lag_bytes = 32 << 20;
  std::uint64_t throttled_bytes_per_second = 16 << 20;
};

}  // namespace cairn::raft
