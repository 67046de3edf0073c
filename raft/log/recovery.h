#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/core/entry.h"
#include "raft/log/disk.h"
#include "raft/log/format.h"

namespace cairn::raft {

// The state that recovery read from the log. The payloads keep their segments' read buffers alive.
struct LogContents {
  HardState hard_state;
  EntryId base;  // The ID before `entries`; {0, 0} for a new log.
  std::vector<Entry> entries;
  std::optional<std::string> torn_tail;  // A log message, if a torn tail was truncated.
  Index committed = {};  // The recorded commit index; 0 without one. Invariant: at most last().index.

  [[nodiscard]] EntryId last() const { return entries.empty() ? base : entries.back().id; }
  // Whether `id` is the base or one of the entries.
  [[nodiscard]] bool Contains(const EntryId& id) const {
    if (id.index <= base.index || id.index > last().index) return id == base;
    return entries[id.index.value() - base.index.value() - 1].id == id;
  }
};

// Describes one segment file.
struct SegmentInfo {
  Generation generation;
  std::uint64_t bytes = 0;  // The file's size.
  // An upper bound on the segment's live entries. Truncations in later segments lower it.
  Index last;
};

// The result of recovery: the log's contents, and the information needed to resume writing.
struct RecoveredLog {
  LogContents contents;
  std::vector<SegmentInfo> segments;  // Oldest first; empty: there is no log yet.
  // Older than the last reset; may be recycled.
  std::vector<SegmentInfo> obsolete_segments;
  // The offset, number and salt of the next batch in the last segment.
  std::uint64_t end = 0;
  BatchNumber next_batch;
  Salt salt;
  bool clear_tail = false;          // A torn tail follows `end` and must be zeroed.
  bool segments_lack_vote = false;  // The term or vote in `contents` is from the metadata file.
  // The last accepted batch with its terminating zeroes, for Segment::Continue() to rewrite. Empty if the
  // last segment has no batch or ends in a sync marker.
  struct LastBatch {
    std::uint64_t offset = 0;
    std::string bytes;
  };
  LastBatch last_batch;
};

// Reads and checks the whole log; changes nothing. Corruption() with file and offset for what a torn last
// batch cannot explain.
absl::StatusOr<RecoveredLog> Recover(Disk& disk);

// All segments but the last, oldest first. They are immutable.
absl::StatusOr<std::vector<std::string>> SealedSegments(const Disk& disk);

// Verifies all checksums of a sealed segment while the log may be in use. Returns Corruption() on damage, and
// OK if the segment was released meanwhile.
absl::Status CheckSealedSegment(Disk& disk, const std::string& name);

// The segment that is being written. NotFound: there is no log.
absl::StatusOr<std::string> OpenSegment(const Disk& disk);

// Like CheckSealedSegment(), for the batches of the open segment that are known to be synced.
absl::Status CheckOpenSegment(Disk& disk, const std::string& name);

}  // namespace cairn::raft
