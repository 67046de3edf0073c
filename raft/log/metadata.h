#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>

#include "raft/log/disk.h"
#include "raft/log/format.h"

namespace cairn::raft {

inline constexpr char kLogMetadataFile[] = "metadata";

// A copy, outside the segments, of the term, the vote and the end of the synced log. It reveals a lost tail,
// and keeps the vote when the segments are damaged. Format: docs/formats/raft-log.md.
struct LogMetadata {
  HardState hard_state;
  Generation generation;   // This segment exists.
  BatchNumber next_batch;  // All earlier batches were synced.
};

// Nothing if the file is missing or holds no intact record.
absl::StatusOr<std::optional<LogMetadata>> ReadLogMetadata(Disk& disk);

// The last committed entry that the log recorded while it was idle; {0, 0} if none can be read.
EntryId ReadCommitRecord(Disk& disk);

class LogMetadataWriter {
 public:
  // Creates or overwrites the file; durable when OK is returned.
  static absl::StatusOr<LogMetadataWriter> Open(Disk& disk, const LogMetadata& metadata);

  // Syncs only if term, vote or generation changed. REQUIRES: what `metadata` describes is durable.
  absl::Status Update(const LogMetadata& metadata);

  // As Update(), for a term or vote whose batch is yet to be synced. The caller must sync the file, if any.
  // An election waits for two such batches in a row, so they do not get a second sync each.
  absl::StatusOr<File*> Prepare(const LogMetadata& metadata);

  // Durable after SyncCommitRecord(), which does nothing unless there is a new record.
  absl::Status WriteCommitRecord(const EntryId& committed);
  absl::Status SyncCommitRecord();

 private:
  explicit LogMetadataWriter(std::unique_ptr<File> file) : file_(std::move(file)) {}

  std::unique_ptr<File> file_;
  std::optional<LogMetadata> synced_;
  bool commit_record_unsynced_ = false;
};

}  // namespace cairn::raft
