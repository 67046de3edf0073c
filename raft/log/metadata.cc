#include "raft/log/metadata.h"

#include <array>
#include <cstring>
#include <string>
#include <tuple>
#include <utility>

#include "raft/base/status.h"

namespace cairn::raft {
namespace {

constexpr std::uint64_t kMetadataMagic = 0x31646d6e72696163;  // "cairnmd1"
// On separate pages, so that a torn write of the frequently updated record leaves the other intact.
constexpr std::uint64_t kSyncedRecordAt = 0;
constexpr std::uint64_t kLatestRecordAt = 4096;
// In a page that exists already, so that a full disk cannot fail the write, but in a sector of its own.
constexpr std::uint64_t kCommitRecordAt = kLatestRecordAt + 512;
constexpr std::uint64_t kCommitMagic = 0x3169636e72696163;  // "cairnci1"

using MetadataRecord = std::array<std::uint64_t, 6>;
using CommitRecord = std::array<std::uint64_t, 4>;

template <std::size_t kFields>
std::string_view BytesOf(const std::array<std::uint64_t, kFields>& record) {
  return {reinterpret_cast<const char*>(record.data()), sizeof(record)};
}

MetadataRecord EncodeMetadata(const LogMetadata& metadata) {
  MetadataRecord record = {kMetadataMagic,
                           metadata.hard_state.term.value(),
                           metadata.hard_state.vote.value_or(NodeId{}).value(),
                           metadata.generation.value(),
                           metadata.next_batch.value(),
                           0};
  StoreHeaderChecksum(reinterpret_cast<char*>(record.data()), sizeof(record));
  return record;
}

std::optional<LogMetadata> DecodeMetadata(std::string_view bytes) {
  MetadataRecord record;
  if (bytes.size() != sizeof(record)) return std::nullopt;
  std::memcpy(record.data(), bytes.data(), sizeof(record));
  const auto [magic, term, vote, generation, next_batch, checksum] = record;
  LogMetadata metadata{.hard_state = {.term = Term{term}, .vote = {}},
                       .generation = Generation{generation},
                       .next_batch = BatchNumber{next_batch}};
  if (vote != 0) metadata.hard_state.vote = NodeId{vote};
  if (EncodeMetadata(metadata) != record) return std::nullopt;
  return metadata;
}

CommitRecord EncodeCommitRecord(const EntryId& committed) {
  CommitRecord record = {kCommitMagic, committed.term.value(), committed.index.value(), 0};
  StoreHeaderChecksum(reinterpret_cast<char*>(record.data()), sizeof(record));
  return record;
}

}  // namespace

EntryId ReadCommitRecord(Disk& disk) {
  const absl::StatusOr<std::unique_ptr<File>> file = disk.Open(kLogMetadataFile, {.read_only = true});
  CommitRecord record;
  std::string bytes;
  if (!file.ok() || !(*file)->ReadAt(kCommitRecordAt, sizeof(record), bytes).ok() ||
      bytes.size() != sizeof(record))
    return {};
  std::memcpy(record.data(), bytes.data(), sizeof(record));
  const EntryId committed{.term = Term{record[1]}, .index = Index{record[2]}};
  return EncodeCommitRecord(committed) == record ? committed : EntryId{};
}

absl::StatusOr<std::optional<LogMetadata>> ReadLogMetadata(Disk& disk) {
  const absl::StatusOr<std::unique_ptr<File>> file = disk.Open(kLogMetadataFile, {.read_only = true});
  if (absl::IsNotFound(file.status())) return std::nullopt;
  CAIRN_RETURN_IF_ERROR(file.status());
  std::optional<LogMetadata> newest;
  for (const std::uint64_t offset : {kSyncedRecordAt, kLatestRecordAt}) {
    std::string bytes;
    if (!(*file)->ReadAt(offset, sizeof(MetadataRecord), bytes).ok()) continue;  // A bad sector.
    const std::optional<LogMetadata> found = DecodeMetadata(bytes);
    if (!found) continue;
    if (!newest ||
        std::tie(found->generation, found->next_batch) > std::tie(newest->generation, newest->next_batch))
      newest = found;
  }
  return newest;
}

absl::StatusOr<LogMetadataWriter> LogMetadataWriter::Open(Disk& disk, const LogMetadata& metadata) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<File> file, disk.Open(kLogMetadataFile, {.create = true}));
  LogMetadataWriter writer(std::move(file));
  CAIRN_RETURN_IF_ERROR(writer.Update(metadata));
  CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
  return writer;
}

absl::Status LogMetadataWriter::Update(const LogMetadata& metadata) {
  CAIRN_ASSIGN_OR_RETURN(File* const unsynced, Prepare(metadata));
  return unsynced != nullptr ? unsynced->Sync() : absl::OkStatus();
}

absl::StatusOr<File*> LogMetadataWriter::Prepare(const LogMetadata& metadata) {
  const MetadataRecord record = EncodeMetadata(metadata);
  const std::string_view bytes = BytesOf(record);
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(kLatestRecordAt, {&bytes, 1}));
  if (synced_ && synced_->generation == metadata.generation && synced_->hard_state == metadata.hard_state) {
    return nullptr;
  }
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(kSyncedRecordAt, {&bytes, 1}));
  synced_ = metadata;
  return file_.get();
}

absl::Status LogMetadataWriter::WriteCommitRecord(const EntryId& committed) {
  const CommitRecord record = EncodeCommitRecord(committed);
  const std::string_view bytes = BytesOf(record);
  commit_record_unsynced_ = true;
  return file_->WriteAt(kCommitRecordAt, {&bytes, 1});
}

absl::Status LogMetadataWriter::SyncCommitRecord() {
  return std::exchange(commit_record_unsynced_, false) ? file_->Sync() : absl::OkStatus();
}

}  // namespace cairn::raft
