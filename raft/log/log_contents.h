#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raft/core/entry.h"

namespace cairn::raft {

// The state that recovery read from the log. The payloads keep their segments' read buffers alive.
struct LogContents {
  HardState hard_state;
  EntryId base;  // The ID before `entries`; {0, 0} for a new log.
  std::vector<Entry> entries;
  std::optional<std::string> torn_tail;  // A log message, if a torn tail was truncated.
};

}  // namespace cairn::raft
