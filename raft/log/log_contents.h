#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raft/core/entry.h"

namespace cairn::raft {

// What recovery found. The payloads keep the buffers alive that their segments were read into.
struct LogContents {
  HardState hard_state;
  EntryId base;  // What stands before `entries`; {0, 0} for a new log.
  std::vector<Entry> entries;
  std::optional<std::string> cut_tail;  // A sentence for the log if a torn tail was cut: file, offset, bytes.
};

}  // namespace cairn::raft
