#include "raft/log/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/log/metadata.h"
#include "raft/log/records.h"

namespace cairn::raft {
namespace {

struct SegmentFile {
  std::string name;
  std::uint64_t bytes = 0;
  SegmentHeader header;
};

// The header was durable before the file got its name, so no crash explains a bad one. Nor does one explain a
// file that is shorter than its header says.
absl::StatusOr<SegmentHeader> ReadHeader(const File& file, const std::string& name, Generation generation) {
  std::string page;
  CAIRN_RETURN_IF_ERROR(file.ReadAt(0, kSegmentHeaderBytes, page));
  absl::StatusOr<SegmentHeader> header = DecodeSegmentHeader(page);
  if (absl::IsFailedPrecondition(header.status())) return Annotate(header.status(), name);
  if (!header.ok()) return Corruption(name, 0, MessageOf(header.status()));
  if (header->generation != generation) {
    return Corruption(name, 0,
                      fmt::format("the segment header is of generation {:x}", header->generation.value()));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes, file.Size());
  if (bytes < header->bytes)
    return Corruption(name, bytes, fmt::format("the file is cut, it had {} bytes", header->bytes));
  return header;
}

absl::StatusOr<std::vector<SegmentFile>> FindSegments(Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List());
  std::vector<SegmentFile> segments;
  for (const std::string& name : names) {
    const std::optional<Generation> generation = GenerationOf(name);
    if (!generation) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(name, {.read_only = true}));
    CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes, file->Size());
    CAIRN_ASSIGN_OR_RETURN(const SegmentHeader header, ReadHeader(*file, name, *generation));
    segments.push_back({.name = name, .bytes = bytes, .header = header});
  }
  return segments;
}

// The frames of one segment in order, as far as their headers can be followed.
struct Frames {
  struct Frame {
    std::uint64_t offset;
    FrameHeader header;
  };
  std::vector<Frame> chain;
  bool has_sync_marker = false;
  std::uint64_t end = kSegmentHeaderBytes;  // The offset after the chain.
  std::optional<std::string> end_damage;    // Set if `end` holds no frame, sync marker or zeroes.
  BatchNumber highest;                      // Over all valid headers, in the chain or not.
  std::uint64_t highest_at = 0;
};

void TrackHighestBatch(Frames& frames, std::uint64_t offset, const FrameHeader& header) {
  if (header.batch <= frames.highest) return;
  frames.highest = header.batch;
  frames.highest_at = offset;
}

// False for a stale frame in a recycled file, and for a payload that resembles a header.
bool BelongsToSegment(const FrameHeader& header, const SegmentHeader& segment) {
  return header.generation == segment.generation && header.salt == segment.salt;
}

// Calls `take(offset, header)` for each of the segment's frame headers in `bytes`, from offset `from` on.
template <typename Take>
void ForEachFrameHeader(std::string_view bytes, std::uint64_t from, const SegmentHeader& segment,
                        Take&& take) {
  for (std::uint64_t at = from; at + kFrameHeaderBytes <= bytes.size(); at += kFrameAlignment) {
    if (!HasFrameMagic(bytes.substr(at))) continue;
    const absl::StatusOr<FrameHeader> header = DecodeFrameHeader(bytes.substr(at));
    if (header.ok() && BelongsToSegment(*header, segment)) take(at, *header);
  }
}

// Scans the rest of the file. A valid header of a later batch proves that the chain's end is not a torn tail.
void ScanForLaterFrames(std::string_view file, const SegmentHeader& segment, Frames& frames) {
  ForEachFrameHeader(file, frames.end, segment, [&](std::uint64_t at, const FrameHeader& header) {
    TrackHighestBatch(frames, at, header);
  });
}

// Reads all that FollowFrames() can depend on: up to the place of a header after the segment's last frame.
// The rest is scanned in pieces, because fresh memory for a whole file costs more than reading it twice.
absl::Status ReadUsedPart(const File& source, const SegmentHeader& segment, std::string& file) {
  constexpr std::uint64_t kPieceBytes = 256 << 10;
  static_assert(kPieceBytes % kFrameAlignment == 0 && kFrameHeaderBytes <= kFrameAlignment);
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes, source.Size());
  std::uint64_t used = kSegmentHeaderBytes;
  for (std::uint64_t piece = kSegmentHeaderBytes; piece < bytes; piece += kPieceBytes) {
    CAIRN_RETURN_IF_ERROR(source.ReadAt(piece, kPieceBytes, file));
    ForEachFrameHeader(file, 0, segment, [&](std::uint64_t at, const FrameHeader& header) {
      used = std::max(used, piece + at + FrameBytes(std::min(header.body_bytes, bytes)));
    });
  }
  return source.ReadAt(0, used + kFrameHeaderBytes, file);
}

Frames FollowFrames(std::string_view file, const SegmentHeader& segment) {
  Frames frames;
  BatchNumber expected = segment.first_batch;
  while (frames.end + kFrameHeaderBytes <= file.size()) {
    const std::string_view place = file.substr(frames.end, kFrameHeaderBytes);
    const absl::StatusOr<FrameHeader> header = DecodeFrameHeader(place);
    if (!header.ok()) {
      if (place.find_first_not_of('\0') != std::string_view::npos) {
        frames.end_damage = std::string(MessageOf(header.status()));
      }
      ScanForLaterFrames(file, segment, frames);
      return frames;
    }
    if (!BelongsToSegment(*header, segment) || header->batch != expected) {
      frames.end_damage = fmt::format(
          "batch {} of generation {:x}{} where {} of {:x} belongs", header->batch, header->generation.value(),
          header->salt == segment.salt ? "" : " and another salt", expected, segment.generation.value());
      ScanForLaterFrames(file, segment, frames);
      return frames;
    }
    TrackHighestBatch(frames, frames.end, *header);
    if (header->kind == FrameHeader::Kind::kSyncMarker) {
      frames.has_sync_marker = true;
      // Frames follow a sync marker only if the disk lost the write that replaced it.
      ScanForLaterFrames(file, segment, frames);
      return frames;
    }
    if (header->body_bytes > file.size() || frames.end + FrameBytes(header->body_bytes) > file.size()) {
      frames.end_damage = fmt::format("batch {} extends past the end of the file", header->batch);
      return frames;
    }
    frames.chain.push_back({.offset = frames.end, .header = *header});
    frames.end += FrameBytes(header->body_bytes);
    expected = Next(expected);
  }
  return frames;
}

// Calls `take(offset, header, records)` for each batch of a segment that is known to be synced up to
// `sealed_end`.
template <typename Take>
absl::Status ForEachSealedBatch(const File& source, const std::string& name, const SegmentHeader& segment,
                                std::uint64_t sealed_end, Take&& take) {
  auto file = std::make_shared<std::string>();
  CAIRN_RETURN_IF_ERROR(source.ReadAt(0, sealed_end, *file));
  if (file->size() < sealed_end) {
    return Corruption(name, file->size(), fmt::format("the file is cut, it went on to {}", sealed_end));
  }
  const Frames frames = FollowFrames(*file, segment);
  for (const auto& [offset, header] : frames.chain) {
    auto batch = ReadBatch(file, offset, header);
    if (const auto* damage = std::get_if<BatchDamage>(&batch)) {
      return Corruption(name, damage->offset, damage->what);
    }
    CAIRN_RETURN_IF_ERROR(take(offset, header, std::get<std::vector<Record>>(std::move(batch))));
  }
  if (frames.end != sealed_end) {
    return Corruption(name, frames.end, frames.end_damage.value_or("batches are missing"));
  }
  return absl::OkStatus();
}

// Replays segments in order into a RecoveredLog.
class SegmentReplay {
 public:
  // The file up to `sealed_end`, all of which was durable when the next segment was begun.
  absl::Status ReadSealed(Disk& disk, const SegmentFile& segment, std::uint64_t sealed_end);
  // The last segment, whose last batch may be torn.
  absl::Status ReadLast(Disk& disk, const SegmentFile& segment);
  RecoveredLog Take() && { return std::move(recovered_); }

 private:
  absl::Status Begin(const SegmentFile& segment);
  absl::Status Apply(const SegmentFile& segment, std::uint64_t offset, const FrameHeader& header,
                     std::vector<Record> records);
  absl::Status Apply(Entry entry);
  absl::Status Apply(const Truncation& truncation);
  [[nodiscard]] EntryId last() const { return recovered_.contents.last(); }
  void KeepLastBatch(std::string_view file, const Frames& frames);
  void TruncateTornTail(const SegmentFile& segment, std::uint64_t offset, std::uint64_t bytes,
                        std::string_view what);

  RecoveredLog recovered_;
};

// Checks that the header continues the previous segment. A mismatch means a missing or foreign segment.
absl::Status SegmentReplay::Begin(const SegmentFile& segment) {
  LogContents& contents = recovered_.contents;
  const SegmentHeader& header = segment.header;
  if (recovered_.segments.empty()) {
    contents.base = header.before;
    contents.hard_state = header.hard_state;
    recovered_.next_batch = header.first_batch;
  } else if (header.generation != Next(recovered_.segments.back().generation)) {
    return Corruption(
        segment.name, 0,
        fmt::format("the segment before it, {}, is missing", SegmentName(Previous(header.generation))));
  } else if (header.before != last() || header.hard_state != contents.hard_state ||
             header.first_batch != recovered_.next_batch) {
    return Corruption(
        segment.name, 0,
        fmt::format("it follows entry {} of term {} and batch {}, the segment before ends with entry {} "
                    "of term {} and batch {}",
                    header.before.index, header.before.term, header.first_batch, last().index, last().term,
                    recovered_.next_batch));
  }
  recovered_.segments.push_back(
      {.generation = header.generation, .bytes = segment.bytes, .last = last().index});
  return absl::OkStatus();
}

absl::Status SegmentReplay::ReadSealed(Disk& disk, const SegmentFile& segment, std::uint64_t sealed_end) {
  CAIRN_RETURN_IF_ERROR(Begin(segment));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> source, disk.Open(segment.name, {.read_only = true}));
  return ForEachSealedBatch(
      *source, segment.name, segment.header, sealed_end,
      [&](std::uint64_t offset, const FrameHeader& header, std::vector<Record> records) {
        return Apply(segment, offset, header, std::move(records));
      });
}

absl::Status SegmentReplay::ReadLast(Disk& disk, const SegmentFile& segment) {
  CAIRN_RETURN_IF_ERROR(Begin(segment));
  auto file = std::make_shared<std::string>();
  {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> source, disk.Open(segment.name, {.read_only = true}));
    CAIRN_RETURN_IF_ERROR(ReadUsedPart(*source, segment.header, *file));
  }
  const Frames frames = FollowFrames(*file, segment.header);
  KeepLastBatch(*file, frames);
  file->resize(frames.end);

  recovered_.end = frames.end;
  recovered_.salt = segment.header.salt;
  for (const auto& [offset, header] : frames.chain) {
    auto batch = ReadBatch(file, offset, header);
    if (const auto* damage = std::get_if<BatchDamage>(&batch)) {
      // Batch n + 1 and the sync marker are written only after batch n is synced. A valid header of either
      // proves that this is corruption, not a torn write.
      if (frames.highest > header.batch) return Corruption(segment.name, damage->offset, damage->what);
      TruncateTornTail(segment, offset, FrameBytes(header.body_bytes), damage->what);
      return absl::OkStatus();
    }
    CAIRN_RETURN_IF_ERROR(Apply(segment, offset, header, std::get<std::vector<Record>>(std::move(batch))));
  }
  if (frames.highest > recovered_.next_batch) {
    return Corruption(
        segment.name, frames.end,
        fmt::format("{}; batch {} is at offset {}", frames.end_damage.value_or("batches are missing"),
                    frames.highest, frames.highest_at));
  }
  if (frames.end_damage) TruncateTornTail(segment, frames.end, kFrameHeaderBytes, *frames.end_damage);
  return absl::OkStatus();
}

// Includes the terminating zeroes, without which a recycled file would show old content there.
void SegmentReplay::KeepLastBatch(std::string_view file, const Frames& frames) {
  if (frames.chain.empty() || frames.has_sync_marker) return;
  const std::uint64_t offset = frames.chain.back().offset;
  const std::uint64_t end_bytes = frames.end_damage ? 0 : kFrameHeaderBytes;
  recovered_.last_batch = {.offset = offset,
                           .bytes = std::string(file.substr(offset, frames.end - offset + end_bytes))};
}

void SegmentReplay::TruncateTornTail(const SegmentFile& segment, std::uint64_t offset, std::uint64_t bytes,
                                     std::string_view what) {
  CAIRN_PROBE("log_torn_tail_cut");
  recovered_.end = offset;
  recovered_.clear_tail = true;
  if (recovered_.last_batch.offset >= offset) recovered_.last_batch = {};
  recovered_.contents.torn_tail = fmt::format("{}: truncated a torn batch of {} bytes at offset {}: {}",
                                              segment.name, bytes, offset, what);
}

// The checksums matched, so an inconsistency here is not a torn write.
absl::Status SegmentReplay::Apply(const SegmentFile& segment, std::uint64_t offset, const FrameHeader& header,
                                  std::vector<Record> records) {
  for (Record& record : records) {
    absl::Status status;
    if (auto* hard_state = std::get_if<HardState>(&record)) {
      recovered_.contents.hard_state = *hard_state;
    } else if (const auto* truncation = std::get_if<Truncation>(&record)) {
      status = Apply(*truncation);
    } else {
      status = Apply(std::get<Entry>(std::move(record)));
    }
    if (!status.ok()) return Corruption(segment.name, offset, MessageOf(status));
  }
  if (header.uncommitted && *header.uncommitted <= last().index.value()) {
    Index& committed = recovered_.contents.committed;
    committed = std::max(committed, Index{last().index.value() - *header.uncommitted});
  }
  recovered_.segments.back().last = last().index;
  recovered_.next_batch = Next(recovered_.next_batch);
  return absl::OkStatus();
}

absl::Status SegmentReplay::Apply(Entry entry) {
  if (entry.id.index != Next(last().index) || entry.id.term < last().term) {
    return absl::InvalidArgumentError(fmt::format("entry {} of term {} follows entry {} of term {}",
                                                  entry.id.index, entry.id.term, last().index, last().term));
  }
  recovered_.contents.entries.push_back(std::move(entry));
  return absl::OkStatus();
}

absl::Status SegmentReplay::Apply(const Truncation& truncation) {
  LogContents& contents = recovered_.contents;
  const Index keep = truncation.keep.index;
  if (keep > last().index) {
    return absl::InvalidArgumentError(
        fmt::format("truncation after entry {}, but the last is {}", keep, last().index));
  }
  if (keep >= contents.base.index) {
    contents.entries.resize(keep.value() - contents.base.index.value());
  } else {
    // The truncation reaches into a segment that has since been released.
    contents.entries.clear();
    contents.base = truncation.keep;
  }
  if (last() != truncation.keep) {
    return absl::InvalidArgumentError(fmt::format("truncation after entry {} of term {}, which is of term {}",
                                                  keep, truncation.keep.term, last().term));
  }
  contents.committed = std::min(contents.committed, keep);
  for (SegmentInfo& earlier : recovered_.segments) earlier.last = std::min(earlier.last, keep);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> SegmentNames(const Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> names, disk.List());
  std::erase_if(names, [](const std::string& name) { return !GenerationOf(name); });
  return names;
}

absl::StatusOr<Frames> ReadFrames(const File& source, const SegmentHeader& segment) {
  std::string file;
  CAIRN_RETURN_IF_ERROR(ReadUsedPart(source, segment, file));
  return FollowFrames(file, segment);
}

// A read that races with the writer may see a partial batch followed by a complete one. So a first read finds
// the synced prefix, and a second verifies it.
absl::Status CheckWhileWritten(Disk& disk, const std::string& name, Generation generation) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(name, {.read_only = true}));
  CAIRN_ASSIGN_OR_RETURN(const SegmentHeader header, ReadHeader(*file, name, generation));
  CAIRN_ASSIGN_OR_RETURN(const Frames frames, ReadFrames(*file, header));
  const BatchNumber missing =
      frames.chain.empty() ? header.first_batch : Next(frames.chain.back().header.batch);
  if (frames.highest > missing) {
    CAIRN_ASSIGN_OR_RETURN(const Frames again, ReadFrames(*file, header));
    if (again.end == frames.end) {
      return Corruption(name, again.end, again.end_damage.value_or("batches are missing"));
    }
  }
  const std::uint64_t synced =
      frames.has_sync_marker || frames.chain.empty() ? frames.end : frames.chain.back().offset;
  return ForEachSealedBatch(*file, name, header, synced, [](const auto&...) { return absl::OkStatus(); });
}

// From the segments alone, a missing last file or a zeroed tail looks like a shorter log.
//
// A term or vote is synced to both files at once. If only the metadata has it, its batch is either torn or
// was damaged after a response. Keeping the vote is safe in both cases.
absl::Status CheckAgainstMetadata(Disk& disk, RecoveredLog& found) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<LogMetadata> metadata, ReadLogMetadata(disk));
  if (!metadata) return absl::OkStatus();
  if (found.segments.empty() || found.segments.back().generation < metadata->generation) {
    return Corruption(SegmentName(metadata->generation), 0, "the segment is missing");
  }
  HardState& recovered = found.contents.hard_state;
  if (std::pair(metadata->hard_state.term, metadata->hard_state.vote.has_value()) >
      std::pair(recovered.term, recovered.vote.has_value())) {
    recovered = metadata->hard_state;
    found.segments_lack_vote = true;
  }
  if (found.next_batch >= metadata->next_batch) return absl::OkStatus();
  return Corruption(SegmentName(found.segments.back().generation), found.end,
                    fmt::format("the log ends before batch {}, but batch {} was synced", found.next_batch,
                                Previous(metadata->next_batch)));
}

}  // namespace

absl::StatusOr<RecoveredLog> Recover(Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<SegmentFile> found, FindSegments(disk));
  const auto last_reset = std::find_if(found.rbegin(), found.rend(),
                                       [](const SegmentFile& segment) { return segment.header.resets_log; });
  const std::size_t first =
      last_reset == found.rend() ? 0 : static_cast<std::size_t>(found.rend() - last_reset) - 1;

  SegmentReplay replay;
  const std::span<const SegmentFile> live = std::span(found).subspan(first);
  for (std::size_t i = 0; i < live.size(); ++i) {
    if (i + 1 < live.size()) {
      CAIRN_RETURN_IF_ERROR(replay.ReadSealed(disk, live[i], live[i + 1].header.previous_end));
    } else {
      CAIRN_RETURN_IF_ERROR(replay.ReadLast(disk, live[i]));
    }
  }
  RecoveredLog recovery = std::move(replay).Take();
  CAIRN_RETURN_IF_ERROR(CheckAgainstMetadata(disk, recovery));
  if (const EntryId idle = ReadCommitRecord(disk); recovery.contents.Contains(idle))
    recovery.contents.committed = std::max(recovery.contents.committed, idle.index);
  for (const SegmentFile& segment : std::span(found).first(first)) {
    recovery.obsolete_segments.push_back(
        {.generation = segment.header.generation, .bytes = segment.bytes, .last = Index{0}});
  }
  return recovery;
}

absl::StatusOr<std::vector<std::string>> SealedSegments(const Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> names, SegmentNames(disk));
  if (!names.empty()) names.pop_back();
  return names;
}

absl::Status CheckSealedSegment(Disk& disk, const std::string& name) {
  const std::optional<Generation> generation = GenerationOf(name);
  CAIRN_ASSERT(generation.has_value(), "{} is not a segment", name);
  const auto check = [&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(name, {.read_only = true}));
    const std::string next_name = SegmentName(Next(*generation));
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> next, disk.Open(next_name, {.read_only = true}));
    CAIRN_ASSIGN_OR_RETURN(const SegmentHeader header, ReadHeader(*file, name, *generation));
    CAIRN_ASSIGN_OR_RETURN(const SegmentHeader after, ReadHeader(*next, next_name, Next(*generation)));
    if (after.resets_log) return absl::OkStatus();  // A reset made this segment obsolete.
    return ForEachSealedBatch(*file, name, header, after.previous_end,
                              [](const auto&...) { return absl::OkStatus(); });
  };
  absl::Status status = check();
  if (status.ok()) return status;
  // The file may have been recycled during the check. It is renamed before it is overwritten.
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> sealed, SealedSegments(disk));
  return !std::ranges::contains(sealed, name) ? absl::OkStatus() : status;
}

absl::StatusOr<std::string> OpenSegment(const Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> names, SegmentNames(disk));
  if (names.empty()) return absl::NotFoundError("there is no segment");
  return names.back();
}

absl::Status CheckOpenSegment(Disk& disk, const std::string& name) {
  const std::optional<Generation> generation = GenerationOf(name);
  CAIRN_ASSERT(generation.has_value(), "{} is not a segment", name);
  absl::Status status = CheckWhileWritten(disk, name, *generation);
  if (status.ok()) return status;
  // A segment that is no longer open may have been recycled. If not, it is checked as sealed next time.
  CAIRN_ASSIGN_OR_RETURN(const std::string open, OpenSegment(disk));
  return open == name ? status : absl::OkStatus();
}

}  // namespace cairn::raft
