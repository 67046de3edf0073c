#include "raft/log/spare_pool.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "raft/base/probe.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"
#include "raft/log/format.h"

namespace cairn::raft {
namespace {

constexpr std::uint64_t kSmallSegmentsPerSegment = 32;

}  // namespace

absl::StatusOr<SparePool> SparePool::Open(Disk& disk, std::uint64_t segment_bytes, int target, int extra) {
  SparePool pool(disk, segment_bytes, target, extra);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List());
  for (const std::string& name : names) {
    const std::optional<std::uint64_t> number = SpareNumberOf(name);
    if (!number) continue;
    pool.next_number_ = std::max(pool.next_number_, *number + 1);
    std::uint64_t size = 0;
    {
      CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(name, {.read_only = true}));
      CAIRN_ASSIGN_OR_RETURN(size, file->Size());
    }
    if (size == segment_bytes && pool.ready_.size() < pool.target_) {
      pool.ready_.push_back(name);
    } else {
      CAIRN_RETURN_IF_ERROR(disk.Remove(name));
    }
  }
  return pool;
}

std::string SparePool::NewName() { return SpareName(next_number_++); }

absl::StatusOr<std::unique_ptr<SparePool::Unfinished>> SparePool::Create() {
  std::string name = NewName();
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk_->Open(name, {.create = true, .exclusive = true}));
  return std::make_unique<Unfinished>(Unfinished{std::move(name), std::move(file)});
}

absl::StatusOr<std::string> SparePool::Take(std::uint64_t bytes) {
  if (bytes <= segment_bytes_ && !ready_.empty()) {
    std::string name = std::move(ready_.front());
    ready_.pop_front();
    return name;
  }
  CAIRN_PROBE("log_segment_without_spare");
  std::unique_ptr<Unfinished> spare = std::move(unfinished_);
  if (spare == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(spare, Create());
  }
  absl::Status status;
  {
    const files::ScopedNeed whole(files::Need::kOptional);
    status = spare->file->Allocate(std::max(bytes, segment_bytes_));
  }
  // A whole segment would take the reserve that the store needs too.
  if (absl::IsResourceExhausted(status)) {
    CAIRN_RETURN_IF_ERROR(spare->file->Truncate(0));
    status = spare->file->Allocate(
        std::max(bytes, RoundUp(segment_bytes_ / kSmallSegmentsPerSegment, kSegmentHeaderBytes)));
  }
  CAIRN_RETURN_IF_ERROR(status);
  return std::move(spare->name);
}

absl::Status SparePool::Recycle(const std::string& name, std::uint64_t bytes) {
  const bool fits = size() < usual_size() || (size() < usual_size() + extra_ && HasSpaceForExtra());
  if (bytes != segment_bytes_ || !fits) return disk_->Remove(name);
  std::string spare = NewName();
  CAIRN_RETURN_IF_ERROR(disk_->Rename(name, spare));
  ready_.push_back(std::move(spare));
  return absl::OkStatus();
}

absl::Status SparePool::TrimExtra(bool needed) {
  if (!has_extra() || ready_.empty() || (needed && HasSpaceForExtra())) return absl::OkStatus();
  const std::string name = std::move(ready_.back());
  ready_.pop_back();
  return disk_->Remove(name);
}

absl::Status SparePool::PrepareSlice() {
  std::optional<files::ScopedNeed> need(files::Need::kOptional);
  if (unfinished_ == nullptr) {
    if (ready_.size() >= target_) return absl::OkStatus();
    // Require twice the size, so that the spare does not itself fill the disk.
    CAIRN_ASSIGN_OR_RETURN(const std::uint64_t free, disk_->FreeBytes());
    if (free < 2 * segment_bytes_) return absl::OkStatus();
    absl::StatusOr<std::unique_ptr<Unfinished>> spare = Create();
    // Out of inodes or directory space.
    if (absl::IsResourceExhausted(spare.status())) {
      CAIRN_PROBE("log_spare_given_up_on_full_disk");
      return absl::OkStatus();
    }
    CAIRN_ASSIGN_OR_RETURN(unfinished_, std::move(spare));
  }
  absl::Status status = Zero(kSliceBytes);
  if (absl::IsResourceExhausted(status)) {
    CAIRN_PROBE("log_spare_given_up_on_full_disk");
    const std::string name = unfinished_->name;
    unfinished_.reset();
    need.reset();
    return disk_->Remove(name);
  }
  return status;
}

absl::Status SparePool::PrepareOne() {
  if (ready_.empty() && unfinished_ == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(unfinished_, Create());
    // Allocate first, to detect a full disk before writing.
    CAIRN_RETURN_IF_ERROR(unfinished_->file->Allocate(segment_bytes_));
  }
  while (ready_.empty()) CAIRN_RETURN_IF_ERROR(Zero(kInitialSliceBytes));
  return absl::OkStatus();
}

// A block that was only reserved costs a journal entry at the first sync after it is written.
absl::Status SparePool::Zero(std::uint64_t bytes) {
  const std::uint64_t end = std::min(unfinished_->zeroed + bytes, segment_bytes_);
  CAIRN_RETURN_IF_ERROR(WriteZeroes(*unfinished_->file, unfinished_->zeroed, end));
  // Step by step, so that the first batch in the new segment does not pay for all of it. A sync of each slice
  // would make the log wait for the slice and for a commit of the file system's journal.
  File& file = *unfinished_->file;
  CAIRN_RETURN_IF_ERROR(end == segment_bytes_ ? file.Sync() : file.StartWriteBack());
  unfinished_->zeroed = end;
  if (unfinished_->zeroed == segment_bytes_) {
    ready_.push_back(std::move(unfinished_->name));
    unfinished_.reset();
  }
  return absl::OkStatus();
}

std::uint64_t SparePool::bytes() const {
  return ready_.size() * segment_bytes_ + (unfinished_ == nullptr ? 0 : unfinished_->zeroed);
}

}  // namespace cairn::raft
