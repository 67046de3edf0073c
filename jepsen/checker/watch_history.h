#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/checker/call.h"

namespace cairn::jepsen {

// The state of a key after a change.
struct KeyState {
  std::string value = {};
  std::int64_t mod_revision = 0;
  std::int64_t create_revision = 0;
  std::int64_t version = 0;

  friend bool operator==(const KeyState&, const KeyState&) = default;
};

struct WatchEvent {
  std::string key;
  bool deleted = false;
  KeyState state = {};  // A deletion sets only mod_revision.
  std::optional<KeyState> previous = {};
};

// A response without events is a progress notification for `call.revision`.
struct WatchResponse {
  Call call;  // Spans from the previous response to this one.
  std::vector<WatchEvent> events = {};
  // The server canceled the watch; because of compaction if compact_revision is set.
  bool canceled = false;
  std::int64_t compact_revision = 0;
};

// The known bugs (known_bugs.h) of the server that served a watch.
struct WatchBugs {
  bool progress_ahead_of_events = false;
  bool progress_behind_events = false;
};

// One watch on one stream. Resuming on another stream creates a new Watch.
struct Watch {
  Call call;  // The create request; `call.revision` is the store's revision at creation.
  std::int64_t number = 0;
  std::string key = {};
  std::string range_end = {};  // As in etcd: empty for a single key, "\0" for no upper bound.
  std::int64_t from = 0;       // Start revision; 0 means after `call.revision`.
  bool puts = true;            // False if puts are filtered out.
  bool deletes = true;
  bool previous = false;
  std::vector<WatchResponse> responses = {};
  // The watch must reach this revision, because the client waited long for it in a healthy cluster.
  std::int64_t required_revision = 0;
  WatchBugs tolerated = {};
};

// Puts and deletes keys, all at one revision. No two puts of a key have the same value.
struct WatchedWrite {
  struct Change {
    std::string key;
    std::optional<std::string> value;  // Unset for a delete.
    bool had_effect = true;            // False: there was nothing to delete.
  };

  Call call;
  std::vector<Change> changes;
};

struct CompactionCall {
  Call call;
  std::int64_t revision = 0;
  // A known bug of the server that compacted. A server that takes over its data lacks the deletions too.
  bool hides_deletions = false;
};

// The history of the watch workload. Its keys do not exist initially.
struct WatchHistory {
  std::vector<WatchedWrite> writes;
  std::vector<Watch> watches;
  std::vector<CompactionCall> compactions;
};

}  // namespace cairn::jepsen
