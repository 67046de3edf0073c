#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/base/strong.h"
#include "raft/core/entry.h"

// The codecs of the log's on-disk format (docs/formats/raft-log.md), pinned by tests/raft/log/golden. No I/O.
namespace cairn::raft {

// A segment's sequence number, from 1 without gaps. A recycled file gets a new one, which invalidates its old
// frames.
using Generation = Strong<struct GenerationTag>;

// Counts the batches of a log, from 1, across its segments.
using BatchNumber = Strong<struct BatchNumberTag>;

// A random number in a segment's header and frames, hidden from clients. Recovery scans payload bytes for
// frame headers; the salt keeps a client's value from passing as one.
using Salt = Strong<struct SaltTag>;
inline constexpr Salt kNoSalt{0};  // Of a segment that a repair has begun, which gets no batch.

inline constexpr std::uint32_t kFormatVersion = 2;
// Unreachable by counting. A segment header with a larger counter is rejected.
inline constexpr std::uint64_t kMaxCounter = std::uint64_t{1} << 62;
// The header has its own page, written once, so that a torn frame cannot damage it.
inline constexpr std::uint64_t kSegmentHeaderBytes = 4096;
inline constexpr std::uint64_t kFrameHeaderBytes = 64;
// Frames begin at multiples of this, so that a frame header never lies across two sectors.
inline constexpr std::uint64_t kFrameAlignment = 64;
inline constexpr std::uint64_t kEntryHeaderBytes = 72;
inline constexpr std::uint64_t kControlRecordBytes = 32;
inline constexpr std::uint64_t kRecordAlignment = 8;

constexpr std::uint64_t RoundUp(std::uint64_t bytes, std::uint64_t alignment) {
  return (bytes + alignment - 1) / alignment * alignment;
}
// The size of a frame, including header and padding.
constexpr std::uint64_t FrameBytes(std::uint64_t body_bytes) {
  return kFrameHeaderBytes + RoundUp(body_bytes, kFrameAlignment);
}

// The first page of a segment. A valid header proves that all earlier segments were synced.
struct SegmentHeader {
  Generation generation;
  Salt salt{};
  // Earlier segments are obsolete: the log was reset to `before`, or is new.
  bool resets_log = false;
  BatchNumber first_batch;
  EntryId before;                  // The log's last entry when the segment was begun.
  std::uint64_t previous_end = 0;  // The end of the previous segment's frames; 0 if resets_log.
  HardState hard_state;            // When the segment was begun.
  std::uint64_t bytes = 0;         // The file's size, which is fixed.

  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

// kSegmentHeaderBytes long.
std::string EncodeSegmentHeader(const SegmentHeader& header);
// InvalidArgument: malformed. FailedPrecondition: a valid header of an unknown version.
absl::StatusOr<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);

struct FrameHeader {
  enum class Kind : std::uint8_t {
    kBatch = 1,       // One call of SegmentedLog::Write().
    kSyncMarker = 2,  // No body. All batches below `batch` were synced. The next batch overwrites it.
  };
  Kind kind = Kind::kBatch;
  Generation generation;
  Salt salt{};
  BatchNumber batch;             // In a sync marker: the next batch's number.
  std::uint64_t body_bytes = 0;  // Records with their padding, without the padding of the frame.
  std::uint32_t records = 0;
  std::uint64_t chain =
      0;  // ChainChecksum() over the records' header checksums, which ties the records to this batch.
  // How many entries at the log's end, after this batch, were not known to be committed. Earlier releases
  // record nothing.
  std::optional<std::uint32_t> uncommitted = {};

  friend bool operator==(const FrameHeader&, const FrameHeader&) = default;
};

// Checksums a header, stores the result in its last eight bytes, and returns it.
std::uint64_t StoreHeaderChecksum(char* header, std::uint64_t header_bytes);

// Writes kFrameHeaderBytes to `out`.
void EncodeFrameHeader(const FrameHeader& header, char* out);
// Decodes the start of `bytes`. InvalidArgument if malformed.
absl::StatusOr<FrameHeader> DecodeFrameHeader(std::string_view bytes);
// A cheap filter before DecodeFrameHeader(), for scanning a whole segment.
bool HasFrameMagic(std::string_view bytes);

std::uint64_t ChainChecksum(std::uint64_t chain, std::uint64_t record_checksum);

// Records: an entry is its header, then the payload, then zeroes up to kRecordAlignment.
enum class RecordType : std::uint8_t {
  kEntry = 1,
  kHardState = 2,
  kTruncation = 3,  // Discards the entries after the given one.
};

// Each writes a header to `out` (kEntryHeaderBytes or kControlRecordBytes) and returns its checksum.
std::uint64_t EncodeEntryHeader(const Entry& entry, char* out);
std::uint64_t EncodeHardState(const HardState& hard_state, char* out);
std::uint64_t EncodeTruncation(const EntryId& keep, char* out);

// One record header. `entry` has everything but the payload's bytes.
struct RecordHeader {
  RecordType type = RecordType::kEntry;
  std::uint64_t header_bytes = 0;
  std::uint64_t payload_bytes = 0;
  std::uint64_t payload_checksum = 0;
  std::uint64_t checksum = 0;  // Covers this header.
  Entry entry{};               // kEntry.
  HardState hard_state{};      // kHardState.
  EntryId keep{};              // kTruncation.
};

// `bytes` is the rest of the batch. InvalidArgument if malformed.
absl::StatusOr<RecordHeader> DecodeRecordHeader(std::string_view bytes);

// "00000000000000a7.log". Names sort by generation.
std::string SegmentName(Generation generation);
std::optional<Generation> GenerationOf(std::string_view segment_name);
// "spare-0000000000000003": a file for a future segment. Its content is ignored.
std::string SpareName(std::uint64_t number);
std::optional<std::uint64_t> SpareNumberOf(std::string_view spare_name);

}  // namespace cairn::raft
