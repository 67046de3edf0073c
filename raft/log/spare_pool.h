#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "raft/log/disk.h"

namespace cairn::raft {

// Files for future segments, either zero-filled in advance or recycled. Their content is ignored and need not
// be durable, but a recycled file must not be written before its rename is synced. Not thread-safe; the disk
// must outlive it.
class SparePool {
 public:
  // Adopts the spares that have their full size and removes the others. REQUIRES: the directory was synced
  // since its last change, or a power loss could give a spare its old name back after it was overwritten.
  static absl::StatusOr<SparePool> Open(Disk& disk, std::uint64_t segment_bytes, int target, int extra);

  // Removes a file of at least `bytes` from the pool and returns its name. This is on the write path, so if
  // no spare is ready, a file is allocated without zero-filling, which makes its syncs slower.
  absl::StatusOr<std::string> Take(std::uint64_t bytes);

  // Turns `name` into a spare, or deletes it if the pool is full or the size is irregular. The
  // caller must sync the directory before the next Take().
  absl::Status Recycle(const std::string& name, std::uint64_t bytes);

  // Zero-fills one more slice if the pool is below its target. A full disk is not an error; the next call
  // retries.
  absl::Status PrepareSlice();

  // Prepares one whole spare regardless of the target. For a new log, where no write is waiting yet.
  absl::Status PrepareOne();

  // Deletes one extra spare, unless they are `needed` and the disk has space for them.
  absl::Status TrimExtra(bool needed);
  [[nodiscard]] bool has_extra() const { return size() > usual_size(); }

  [[nodiscard]] std::uint64_t bytes() const;

 private:
  static constexpr std::uint64_t kSliceBytes = 1 << 20;  // Bounds the delay of a log write.
  // For PrepareOne(). Syncing a whole segment at once would stall other users of the disk for about 100 ms.
  static constexpr std::uint64_t kInitialSliceBytes = 4 * kSliceBytes;
  static constexpr std::uint64_t kFreeBytesForExtra = std::uint64_t{2} << 30;

  struct Unfinished {
    std::string name;
    std::unique_ptr<File> file;
    std::uint64_t zeroed = 0;
  };

  SparePool(Disk& disk, std::uint64_t segment_bytes, int target, int extra)
      : disk_(&disk),
        segment_bytes_(segment_bytes),
        target_(static_cast<std::size_t>(target)),
        extra_(static_cast<std::size_t>(extra)) {}
  [[nodiscard]] std::size_t size() const { return ready_.size() + (unfinished_ == nullptr ? 0 : 1); }
  // A segment is released some time after its successor was taken. Without one more spare for that interval,
  // every second file would be deleted and zero-filled again, which delays the log's syncs.
  [[nodiscard]] std::size_t usual_size() const { return target_ == 0 ? 0 : target_ + 1; }
  [[nodiscard]] bool HasSpaceForExtra() const { return disk_->FreeBytes().value_or(0) >= kFreeBytesForExtra; }
  std::string NewName();
  absl::StatusOr<std::unique_ptr<Unfinished>> Create();
  // Zero-fills the next `bytes` of `unfinished_`. When it is complete, syncs it and moves it to `ready_`.
  absl::Status Zero(std::uint64_t bytes);

  Disk* disk_;
  std::uint64_t segment_bytes_;
  std::size_t target_;
  std::size_t extra_;
  std::uint64_t next_number_ = 1;
  std::deque<std::string> ready_;  // Each of segment_bytes_.
  std::unique_ptr<Unfinished> unfinished_;
};

}  // namespace cairn::raft
