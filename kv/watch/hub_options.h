#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "kv/store/reader.h"

namespace cairn::kv {

// The fields of a response header that describe this member.
struct MemberIdentity {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::function<std::uint64_t()> raft_term;  // Thread-safe, cheap.
  std::function<std::uint64_t()> leader_id;  // Likewise. Returns 0 while no leader is known.
};

// The limits and memory budgets of a Hub.
struct HubOptions {
  std::size_t fragment_bytes =
      (1536 << 10) + (512 << 10);         // Larger responses are fragmented if the watch allows it.
  std::size_t ring_bytes = 32 << 20;      // Recent revisions kept for watchers that keep up.
  std::size_t idle_ring_bytes = 4 << 20;  // The same while there is no stream.
  std::size_t previous_bytes = 16 << 20;  // The cache of previous records, for prev_kv.
  std::size_t catch_up_revisions = 1000;  // Whole revisions in one catch-up response.
  std::size_t catch_up_bytes = 1 << 20;   // A response ends after the revision that exceeds this.
  // A watch without fragments is cancelled if one revision needs a larger response.
  std::size_t response_bytes = kMaxResponseBytes;
  // A response that needs more memory spills to files. Small events need more memory than their encoded size.
  std::size_t response_memory_bytes = 16 << 20;
  // Memory of all responses that are larger than `fragment_bytes`, until they were written. Others use files.
  std::size_t large_responses_bytes = 512 << 20;
  SpillFiles* files = nullptr;  // Must outlive the hub. Null: the hub has its own.
  // Seeds the jitter and the range tree's priorities, which clients must not predict. Tests keep the default.
  std::uint64_t seed = 1;
  std::size_t watch_bytes = 1 << 30;  // Total memory of all watches, including their keys.
  // The approximate total of Hit records, 24 bytes each. Every range may keep at least 16.
  std::size_t hits = 4 << 20;
  std::size_t max_key_bytes = 1536 << 10;                                  // Key and range end of a watch.
  std::chrono::milliseconds progress_interval = std::chrono::minutes(10);  // Plus up to 10 % jitter.
};

}  // namespace cairn::kv
