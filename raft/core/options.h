#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/base/types.h"

namespace cairn::raft {

// The settings of a Core. Time is counted in ticks, whose length the owner chooses (10 ms in production).
struct CoreOptions {
  NodeId self;
  // Seeds election timeouts and the tokens of forwarded reads. Must differ at each start, or a reply from
  // before a restart could confirm a new read.
  std::uint64_t seed = 1;
  // Stored in a new leader's no-op, so that two leaders of one term can be told apart (raft/lineage).
  std::uint64_t nonce = 0;
  int heartbeat_ticks = 5;
  int election_ticks = 30;  // T: each timeout is drawn from [T, 2T).
  bool pre_vote = true;
  bool check_quorum = true;
  int reconnect_ticks = 0;  // For so long, the quorum check excuses a peer whose stream has ended.
  std::size_t max_append_bytes = 1 << 20;        // Payload bytes in one AppendRequest; one entry always fits.
  std::size_t max_append_entries = 4096;         // In one AppendRequest.
  std::size_t max_inflight_bytes = 8 << 20;      // Unacknowledged payload bytes to one peer.
  std::size_t max_inflight_appends = 256;        // Unacknowledged AppendRequests to one peer.
  std::size_t max_uncommitted_bytes = 64 << 20;  // Beyond this a leader rejects proposals.
  std::size_t max_committed_bytes = 4 << 20;     // Per Output::committed; one entry always fits.
  std::size_t max_pending_reads = 65536;         // Tokens waiting at a leader.
};

}  // namespace cairn::raft
