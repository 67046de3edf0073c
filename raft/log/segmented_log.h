#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/log/disk.h"
#include "raft/log/format.h"
#include "raft/log/recovery.h"

namespace cairn::raft {

// One write that a core asked for. Entries replace the log from entries.front().id.index on.
struct LogWrite {
  WriteNumber number;
  std::optional<HardState> hard_state;
  std::vector<Entry> entries;
};

struct LogOptions {
  // The size of a preallocated segment, rounded up to 4 KiB; at least 8 KiB. A larger batch gets its own
  // segment.
  std::uint64_t segment_bytes = 64 << 20;
  int spare_segments = 1;  // Kept zero-filled ahead, or recycled; also the disk-full reserve.
  // Fail instead of creating a log. Set if one existed before, since its votes and entries would be lost.
  bool must_exist = false;
  // The salt of new segments; not 0. Random if unset, as production requires. Simulations set it to be
  // deterministic.
  std::optional<Salt> salt{};
  // Maintains the file of metadata.h, without which a damaged log cannot be repaired.
  bool keep_metadata = false;
  // Further released segments that are kept until TrimExtraSpares(), if the disk has ample space. A fast log
  // releases several at once, and deleting and creating them would stall its syncs.
  int extra_spare_segments = 0;
};

// The write-ahead log: segments of checksummed batches (docs/formats/raft-log.md). Each Write() is one batch,
// one writev and one fdatasync, so the caller controls group commit.
//
// Not thread-safe; owned by the log writer's thread. After an error every call returns that error.
class SegmentedLog {
 public:
  struct Opened;

  // Recovers the log or creates one. The returned contents are durable. Fails without changing anything with
  // Corruption() for damage other than a torn tail, or NotFound if `must_exist` is violated. The disk must
  // outlive the log.
  static absl::StatusOr<Opened> Open(Disk& disk, const LogOptions& options);
  ~SegmentedLog();

  // Atomic across a crash, and durable when OK is returned.
  // REQUIRES: the entries leave no gap and replace no released entry.
  absl::Status Write(std::span<const LogWrite> writes);

  // Notes that `id` is committed; the log need not have it yet. The next Write() or MarkSynced() records how
  // much of the log that covers, for LogContents::committed.
  void SetCommitted(const EntryId& id);
  // Makes the commit index that MarkSynced() recorded durable. Call after a longer idle time.
  absl::Status SyncCommitted();

  // Entries up to `index` are no longer needed; whole segments are recycled or removed. Keeps later entries
  // and the hard state. REQUIRES: index <= last index.
  absl::Status ReleaseUpTo(Index index);

  // Discards all entries and continues after `base` (a snapshot was installed, or the store is ahead). Keeps
  // the hard state. Durable when OK is returned.
  absl::Status Reset(EntryId base);

  // Writes a sync marker, so that recovery can distinguish damage to the last batch from a torn tail
  // (docs/internals/raft.md). With `keep_metadata`, also records a new commit index. Does not sync. Call
  // before a clean shutdown.
  absl::Status MarkSynced();

  // Call when idle. Calls MarkSynced() and zero-fills at most 1 MiB of a spare segment. A disk too full for a
  // spare is not an error.
  absl::Status PrepareSpares();

  // Deletes one extra spare, unless they are `needed` and the disk still has ample space.
  absl::Status TrimExtraSpares(bool needed);
  [[nodiscard]] bool has_extra_spares() const;

  // Includes spares.
  [[nodiscard]] std::uint64_t bytes_on_disk() const;

 private:
  struct State;
  explicit SegmentedLog(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

struct SegmentedLog::Opened {
  std::unique_ptr<SegmentedLog> log;
  LogContents contents;
};

}  // namespace cairn::raft
