#pragma once

#include <absl/status/status.h>

#include "raft/core/entry.h"
#include "raft/log/disk.h"

namespace cairn::raft {

// The segment in which RebuildLog() last found damage, kept for diagnosis.
inline constexpr char kDamagedSegmentFile[] = "damaged-segment";
inline constexpr char kRebuiltSegmentFile[] = "rebuilt-segment";  // The new segment until it is complete.

// DataLoss if neither the segments nor the metadata file say what this member voted for.
// Also syncs the metadata file: a power loss must not remove the evidence of a lost tail.
absl::Status CheckVoteIsKnown(Disk& disk);

// Replaces a damaged log by an empty one that continues after `base`, with the same term and vote. An intact
// log is left alone, unless it begins after `base`. After a crash the log is still damaged, or is usable.
// REQUIRES: the state at `base` is durable, and has every entry of this log that can ever be committed.
absl::Status RebuildLog(Disk& disk, const EntryId& base);

}  // namespace cairn::raft
