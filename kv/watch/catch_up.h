#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <limits>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/reader.h"
#include "kv/watch/event_ring.h"
#include "kv/watch/response.h"

namespace cairn::kv {

// The revisions to scan for a watcher's next response. Built under the hub's lock, scanned without it.
struct WatchScan {
  // Part of a revision that may match.
  struct Part {
    SlotRef slot;
    std::size_t first = 0;
    std::size_t last = std::numeric_limits<std::size_t>::max();  // Inclusive.
  };

  RevisionId from = {};
  std::vector<Part> parts = {};  // From the ring, oldest first; empty: read the history.
  RevisionId end = {};           // With parts: they contain all matching events below this.
};

struct WatchScanLimits {
  std::size_t revisions = 0;       // In one response.
  std::size_t bytes = 0;           // A response ends after the revision that exceeds this.
  std::size_t fragment_bytes = 0;  // Per fragment; also roughly the amount read per step.
  std::size_t response_bytes = 0;  // The limit of an unfragmented response.
  std::size_t memory_bytes = 0;    // Above this, such a response spills to `files`.
  SpillFiles& files;
};

enum class WatchScanResult : std::uint8_t {
  kComplete,    // The response or its last fragment is ready, or nothing matched. Resume at next().
  kFragment,    // A fragment is full, and more of its revision follows.
  kUnfinished,  // Call again: a response must not end inside a revision.
};

// Adds the next matching events to a response, in one bounded step. Reads the store if the scan has no parts
// or the watcher wants previous records. Returns Compacted() if the needed history is gone, and
// ResourceExhausted, with a message for the client, if the response is too large. If space ran out, the error
// is the builder's spill_failure().
absl::StatusOr<WatchScanResult> ExtendResponse(WatchResponseBuilder& builder, const WatchScan& scan,
                                               Reader& reader, const WatchScanLimits& limits);

}  // namespace cairn::kv
