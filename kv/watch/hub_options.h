#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "kv/store/reader.h"

namespace cairn::kv {

// What every response header says of the answering member.
struct MemberIdentity {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::function<std::uint64_t()> raft_term;  // Thread-safe, cheap.
};

struct WatchOptions {
  std::size_t fragment_bytes =
      (1536 << 10) + (512 << 10);           // Responses from this size on are split if the watch asks.
  std::size_t ring_bytes = 32 << 20;        // Recent revisions kept for watchers that keep up.
  std::size_t lonely_ring_bytes = 4 << 20;  // The same while there is no stream.
  std::size_t previous_bytes = 16 << 20;    // Replaced records kept beside them for watchers with prev_kv.
  std::size_t catch_up_revisions = 1000;    // Whole revisions in one catch-up response.
  std::size_t catch_up_bytes = 1 << 20;     // Then a response ends after the revision that exceeds it.
  // A watch that does not ask for fragments ends with a reason when one revision makes a larger response.
  std::size_t response_bytes = kMaxAnswerBytes;
  // A response that holds more is built in files. Small events hold more than they take on the wire.
  std::size_t response_memory_bytes = 16 << 20;
  // Memory of all responses that are larger than `fragment_bytes`, until they were written. Others use files.
  std::size_t large_responses_bytes = 512 << 20;
  SpillFiles* files = nullptr;  // Must outlive the hub. Null: the hub has its own.
  // Of what is left to chance: jitter, and the shape of trees, which a client must not know. Tests keep the
  // default.
  std::uint64_t seed = 1;
  std::size_t watch_bytes = 1 << 30;  // Of all watches together: their keys and what is kept of each.
  // Revisions remembered for all ranges together, about; 24 bytes each. At least 16 for each range.
  std::size_t hits = 4 << 20;
  std::size_t max_key_bytes = 1536 << 10;                                  // Key and range end of a watch.
  std::chrono::milliseconds progress_interval = std::chrono::minutes(10);  // Plus up to a tenth by chance.
};

}  // namespace cairn::kv
