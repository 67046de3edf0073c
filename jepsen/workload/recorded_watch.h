#pragma once

#include <absl/functional/function_ref.h>

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string>

#include "jepsen/workload/load_client.h"

namespace cairn::jepsen {

struct RecordedWatchOptions {
  std::string key = {};
  std::string range_end = {};
  std::int64_t from = 0;  // Start revision; 0 means after the current one.
  bool puts = true;
  bool deletes = true;
  bool prev_kv = true;
  // Sends occasional progress requests.
  bool progress = false;
  // Pauses around each progress request, behind a small flow control window. The member then has events
  // queued from before and after the request.
  bool slow = false;
};

struct WatchEnd {
  std::int64_t next = 0;              // The revision to resume from; 0 if the watch was never created.
  std::int64_t compact_revision = 0;  // Nonzero if compaction canceled the watch.
  std::int64_t number = 0;            // The watch's number in the history.
};

// Runs one watch on its own stream and records the raw responses; kv::client::Watcher would mask the
// violations under test. Returns when the stream ends, `time` has passed, or `enough` accepts the next
// revision.
WatchEnd RecordWatch(LoadClient& client, std::int64_t number, const RecordedWatchOptions& options,
                     std::chrono::milliseconds time, const std::stop_token& stop,
                     absl::FunctionRef<bool(std::int64_t next)> enough);

}  // namespace cairn::jepsen
