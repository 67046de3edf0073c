#include "raft/log/segment.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// Zeroes after a frame terminate the log. If they reach a new page they fill it, because a partial write of
// an uncached page makes the kernel read it first.
std::uint64_t TrailingZeroBytes(std::uint64_t begin, std::uint64_t end) {
  constexpr std::uint64_t kPageBytes = 4096;
  const std::uint64_t page_end = RoundUp(end + kFrameHeaderBytes, kPageBytes);
  return page_end > RoundUp(begin + kFrameHeaderBytes, kPageBytes) ? page_end - end : kFrameHeaderBytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Segment>> Segment::Begin(Disk& disk, const std::string& spare,
                                                        SegmentHeader header) {
  {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(spare, {}));
    CAIRN_ASSIGN_OR_RETURN(header.bytes, file->Size());
    // The zeroes hide the old frames of a recycled file.
    const std::string encoded = EncodeSegmentHeader(header) + std::string(kFrameHeaderBytes, '\0');
    CAIRN_ASSERT(header.bytes >= encoded.size(), "{} has only {} bytes", spare, header.bytes);
    const std::string_view piece = encoded;
    CAIRN_RETURN_IF_ERROR(file->WriteAt(0, {&piece, 1}));
    // The header records the size, so the size must be durable. An earlier process's sync may have failed.
    CAIRN_RETURN_IF_ERROR(WriteZeroes(*file, header.bytes - 1, header.bytes));
    // Sync before the rename, so that a bad header in a segment always means corruption.
    CAIRN_RETURN_IF_ERROR(file->Sync());
  }
  const std::string name = SegmentName(header.generation);
  CAIRN_RETURN_IF_ERROR(disk.Rename(spare, name));
  // The name must be durable before a batch in this file is acknowledged.
  CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk.Open(name, {}));  // Errors then carry the new name.
  return std::unique_ptr<Segment>(
      new Segment(std::move(file), header.generation, header.salt, kSegmentHeaderBytes, header.bytes));
}

absl::StatusOr<std::unique_ptr<Segment>> Segment::Continue(Disk& disk, const Recovered& recovered) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk.Open(SegmentName(recovered.generation), {}));
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes, file->Size());
  if (recovered.clear_tail) CAIRN_RETURN_IF_ERROR(WriteZeroes(*file, recovered.end, bytes));
  // The previous process may have died of a failed fdatasync. Linux then treats the pages as clean: reads
  // return the batch, but no later sync writes it. Only the last batch can be affected, since each is synced
  // before the next is written.
  const auto& [offset, bytes_again] = recovered.last_batch;
  if (!bytes_again.empty()) {
    const std::string_view piece = bytes_again;
    CAIRN_RETURN_IF_ERROR(file->WriteAt(offset, {&piece, 1}));
  }
  CAIRN_RETURN_IF_ERROR(file->Sync());
  return std::unique_ptr<Segment>(
      new Segment(std::move(file), recovered.generation, recovered.salt, recovered.end, bytes));
}

// Returns OK only when the batch is durable, because votes and acknowledgements are sent on that result. Each
// batch is synced before the next is written, so a crash can tear only the last one. Recovery depends on
// this: it cuts a damaged last batch as never acknowledged unless a sync marker covers it, and reports damage
// before a later batch as corruption. The zeros after the batch keep the old contents of a recycled file from
// looking like a torn batch.
absl::Status Segment::Append(RecordWriter& batch, BatchNumber number, File* companion) {
  const std::uint64_t frame_bytes = batch.frame_bytes();
  CAIRN_ASSERT(frame_bytes <= free_bytes(), "frame={} free={}", frame_bytes, free_bytes());
  const std::uint64_t end_bytes =
      std::min(TrailingZeroBytes(end_, end_ + frame_bytes), free_bytes() - frame_bytes);
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(end_, batch.Finish(generation_, salt_, number, end_bytes)));
  CAIRN_RETURN_IF_ERROR(companion != nullptr ? file_->SyncWith(*companion) : file_->Sync());
  end_ += frame_bytes;
  has_sync_marker_ = false;
  return absl::OkStatus();
}

absl::Status Segment::WriteSyncMarker(BatchNumber next) {
  if (has_sync_marker_ || free_bytes() < kFrameHeaderBytes) return absl::OkStatus();
  std::array<char, kFrameHeaderBytes> marker;
  EncodeFrameHeader(
      {.kind = FrameHeader::Kind::kSyncMarker, .generation = generation_, .salt = salt_, .batch = next},
      marker.data());
  const std::string_view piece(marker.data(), marker.size());
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(end_, {&piece, 1}));
  has_sync_marker_ = true;
  return absl::OkStatus();
}

}  // namespace cairn::raft
