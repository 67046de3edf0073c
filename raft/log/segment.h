#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "raft/log/disk.h"
#include "raft/log/format.h"
#include "raft/log/records.h"
#include "raft/log/recovery.h"

namespace cairn::raft {

// The open segment. Unusable after an error, since its content on disk is unknown. Not thread-safe; the disk
// must outlive it.
class Segment {
 public:
  // Turns the file `spare` into a segment, filling in `header.bytes`. On success, name and header are
  // durable.
  static absl::StatusOr<std::unique_ptr<Segment>> Begin(Disk& disk, const std::string& spare,
                                                        SegmentHeader header);

  // Continue() reopens a recovered segment at `end` and syncs it, since the previous process may have died
  // before its sync. It first rewrites the last batch, which after a failed sync may exist only in the page
  // cache. `clear_tail` zeroes the rest of the file, so that a torn batch cannot reappear.
  struct Recovered {
    Generation generation;
    Salt salt;
    std::uint64_t end = 0;
    bool clear_tail = false;
    RecoveredLog::LastBatch last_batch;
  };
  static absl::StatusOr<std::unique_ptr<Segment>> Continue(Disk& disk, const Recovered& recovered);

  // One write and one sync, which `companion` shares. REQUIRES: batch.frame_bytes() <= free_bytes().
  absl::Status Append(RecordWriter& batch, BatchNumber number, File* companion = nullptr);

  // Records that the last batch was synced. The marker itself is not synced: it is cheap, and survives a
  // killed process. Batch `next` overwrites it.
  absl::Status WriteSyncMarker(BatchNumber next);

  [[nodiscard]] Salt salt() const { return salt_; }
  [[nodiscard]] std::uint64_t free_bytes() const { return bytes_ - end_; }
  [[nodiscard]] std::uint64_t end() const { return end_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  Segment(std::unique_ptr<File> file, Generation generation, Salt salt, std::uint64_t end,
          std::uint64_t bytes)
      : file_(std::move(file)), generation_(generation), salt_(salt), end_(end), bytes_(bytes) {}

  std::unique_ptr<File> file_;
  Generation generation_;
  Salt salt_;
  // The offset of the next frame. Invariant: a multiple of kFrameAlignment, at most bytes_.
  std::uint64_t end_;
  std::uint64_t bytes_;
  bool has_sync_marker_ = false;
};

}  // namespace cairn::raft
