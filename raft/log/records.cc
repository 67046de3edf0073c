#include "raft/log/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

bool AllZero(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](char c) { return c == '\0'; });
}

}  // namespace

std::variant<std::vector<Record>, BatchDamage> ReadBatch(const std::shared_ptr<const std::string>& segment,
                                                         std::uint64_t offset, const FrameHeader& header) {
  const std::uint64_t frame_end = offset + FrameBytes(header.body_bytes);
  if (header.body_bytes > segment->size() || frame_end > segment->size()) {
    return BatchDamage{offset, fmt::format("batch {} extends past the end of the file", header.batch)};
  }
  const std::string_view file = *segment;
  const std::uint64_t body_end = offset + kFrameHeaderBytes + header.body_bytes;
  std::vector<Record> records;
  records.reserve(std::min<std::uint64_t>(header.records, header.body_bytes / kControlRecordBytes));
  std::uint64_t at = offset + kFrameHeaderBytes;
  std::uint64_t chain = 0;
  while (at < body_end) {
    const std::string_view rest = file.substr(at, body_end - at);
    absl::StatusOr<RecordHeader> record = DecodeRecordHeader(rest);
    if (!record.ok()) return BatchDamage{at, std::string(MessageOf(record.status()))};
    const std::uint64_t padded = RoundUp(record->payload_bytes, kRecordAlignment);
    if (record->header_bytes + padded > rest.size()) {
      return BatchDamage{at, "a record extends past the end of its batch"};
    }
    if (record->type == RecordType::kEntry) {
      const std::string_view payload = rest.substr(record->header_bytes, record->payload_bytes);
      Entry& entry = record->entry;
      entry.payload =
          Payload::FromParts(payload.empty() ? nullptr : segment, payload, record->payload_checksum);
      if (!entry.payload.Verify()) {
        return BatchDamage{
            at, fmt::format("the payload of entry {} does not match its checksum", entry.id.index)};
      }
      if (!AllZero(rest.substr(record->header_bytes + payload.size(), padded - payload.size()))) {
        return BatchDamage{at, fmt::format("the padding of entry {} is not zero", entry.id.index)};
      }
      records.emplace_back(std::move(entry));
    } else if (record->type == RecordType::kHardState) {
      records.emplace_back(record->hard_state);
    } else {
      records.emplace_back(Truncation{record->keep});
    }
    chain = ChainChecksum(chain, record->checksum);
    at += record->header_bytes + padded;
  }
  // Intact records may be left over from an earlier torn batch at this offset.
  if (chain != header.chain || records.size() != header.records) {
    return BatchDamage{offset,
                       fmt::format("the records are not those that batch {} was written with", header.batch)};
  }
  if (!AllZero(file.substr(body_end, frame_end - body_end))) {
    return BatchDamage{body_end, fmt::format("the padding of batch {} is not zero", header.batch)};
  }
  return records;
}

void RecordWriter::Begin() {
  buffer_.assign(kFrameHeaderBytes, '\0');
  references_.clear();
  pieces_.clear();
  body_bytes_ = 0;
  records_ = 0;
  chain_ = 0;
  uncommitted_.reset();
}

char* RecordWriter::Extend(std::uint64_t bytes) {
  const std::size_t old = buffer_.size();
  buffer_.resize(old + bytes);
  return buffer_.data() + old;
}

void RecordWriter::Count(std::uint64_t record_checksum, std::uint64_t bytes) {
  chain_ = ChainChecksum(chain_, record_checksum);
  body_bytes_ += bytes;
  ++records_;
}

void RecordWriter::Add(const HardState& hard_state) {
  Count(EncodeHardState(hard_state, Extend(kControlRecordBytes)), kControlRecordBytes);
}

void RecordWriter::AddTruncation(const EntryId& keep) {
  Count(EncodeTruncation(keep, Extend(kControlRecordBytes)), kControlRecordBytes);
}

void RecordWriter::Add(const Entry& entry) {
  const std::uint64_t checksum = EncodeEntryHeader(entry, Extend(kEntryHeaderBytes));
  const std::string_view payload = entry.payload.bytes();
  if (payload.size() <= kCopiedPayloadBytes) {
    buffer_.append(payload);
  } else {
    references_.push_back({.buffer_before = buffer_.size(), .bytes = payload});
  }
  const std::uint64_t padded = RoundUp(payload.size(), kRecordAlignment);
  Extend(padded - payload.size());
  Count(checksum, kEntryHeaderBytes + padded);
}

std::span<const std::string_view> RecordWriter::Finish(Generation generation, Salt salt, BatchNumber batch,
                                                       std::uint64_t end_bytes) {
  CAIRN_ASSERT(records_ > 0, "batch {} is empty", batch);
  Extend(FrameBytes(body_bytes_) - kFrameHeaderBytes - body_bytes_ + end_bytes);
  EncodeFrameHeader({.kind = FrameHeader::Kind::kBatch,
                     .generation = generation,
                     .salt = salt,
                     .batch = batch,
                     .body_bytes = body_bytes_,
                     .records = records_,
                     .chain = chain_,
                     .uncommitted = uncommitted_},
                    buffer_.data());
  const std::string_view buffer = buffer_;
  std::size_t done = 0;
  for (const Reference& reference : references_) {
    pieces_.push_back(buffer.substr(done, reference.buffer_before - done));
    pieces_.push_back(reference.bytes);
    done = reference.buffer_before;
  }
  pieces_.push_back(buffer.substr(done));
  return pieces_;
}

}  // namespace cairn::raft
