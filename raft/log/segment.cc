#include "raft/log/segment.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// Zeroes behind a frame say that it is the last. Where they reach a new page they fill it: the kernel reads a
// page that is not in its cache from the disk before it lets a part of it be written.
std::uint64_t ZeroesBehind(std::uint64_t begin, std::uint64_t end) {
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
    // A recycled file holds old frames right behind the header; zeroes there say that no batch was written
    // yet.
    const std::string encoded = EncodeSegmentHeader(header) + std::string(kFrameHeaderBytes, '\0');
    const std::string_view piece = encoded;
    CAIRN_RETURN_IF_ERROR(file->WriteAt(0, {&piece, 1}));
    // The header vouches for the size, and the sync that was to make it durable may have failed in another
    // process.
    CAIRN_RETURN_IF_ERROR(WriteZeroes(*file, header.bytes - 1, header.bytes));
    // Before the rename: a segment with a name has a header. One without, or with an old one, is damage.
    if (!Sabotaged("log-names-segment-before-header-is-synced")) CAIRN_RETURN_IF_ERROR(file->Sync());
  }
  const std::string name = SegmentName(header.generation);
  CAIRN_RETURN_IF_ERROR(disk.Rename(spare, name));
  // Before the first batch: a batch that was acknowledged in a file without a name is lost with the power.
  if (!Sabotaged("log-writes-segment-before-name-is-synced")) CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk.Open(name, {}));  // Its errors carry the new name.
  return std::unique_ptr<Segment>(
      new Segment(std::move(file), header.generation, header.salt, kSegmentHeaderBytes, header.bytes));
}

absl::StatusOr<std::unique_ptr<Segment>> Segment::Continue(Disk& disk, const Recovered& recovered) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk.Open(SegmentName(recovered.generation), {}));
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes, file->Size());
  if (recovered.clear_tail && !Sabotaged("log-leaves-cut-tail"))
    CAIRN_RETURN_IF_ERROR(WriteZeroes(*file, recovered.end, bytes));
  // After a failed fdatasync Linux takes the pages for clean: whoever reads sees the batch, the disk has it
  // not, and the next fdatasync has nothing to do and says OK. Our predecessor may have died of just that. No
  // batch before the last one can be meant, since each was synced before the next was written.
  const auto& [offset, bytes_again] = recovered.last_batch;
  if (!bytes_again.empty() && !Sabotaged("log-trusts-cache-after-failed-sync")) {
    const std::string_view piece = bytes_again;
    CAIRN_RETURN_IF_ERROR(file->WriteAt(offset, {&piece, 1}));
  }
  if (!Sabotaged("log-shows-unsynced-tail")) CAIRN_RETURN_IF_ERROR(file->Sync());
  return std::unique_ptr<Segment>(
      new Segment(std::move(file), recovered.generation, recovered.salt, recovered.end, bytes));
}

absl::Status Segment::Append(RecordWriter& batch, BatchNumber number) {
  const std::uint64_t frame_bytes = batch.frame_bytes();
  CAIRN_ASSERT(frame_bytes <= room(), "frame={} room={}", frame_bytes, room());
  const std::uint64_t end_bytes =
      Sabotaged("log-leaves-old-bytes-behind-batch")
          ? 0
          : std::min(ZeroesBehind(end_, end_ + frame_bytes), room() - frame_bytes);
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(end_, batch.Finish(generation_, salt_, number, end_bytes)));
  if (!Sabotaged("log-answers-before-sync")) CAIRN_RETURN_IF_ERROR(file_->Sync());
  end_ += frame_bytes;
  marked_ = false;
  return absl::OkStatus();
}

absl::Status Segment::WriteMark(BatchNumber next) {
  if (marked_ || room() < kFrameHeaderBytes || Sabotaged("log-never-marks-synced")) return absl::OkStatus();
  std::array<char, kFrameHeaderBytes> mark;
  EncodeFrameHeader(
      {.kind = FrameHeader::Kind::kMark, .generation = generation_, .salt = salt_, .batch = next},
      mark.data());
  const std::string_view piece(mark.data(), mark.size());
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(end_, {&piece, 1}));
  marked_ = true;
  return absl::OkStatus();
}

}  // namespace cairn::raft
