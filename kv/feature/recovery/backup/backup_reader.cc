#include "kv/feature/recovery/backup/backup_reader.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {
namespace {

absl::Status TruncatedError(const BackupBytesInput& input, std::uint64_t needed) {
  return Corruption(input.name(), input.size(),
                    fmt::format("it ends here, and should have {} bytes", needed));
}

}  // namespace

absl::StatusOr<std::unique_ptr<BackupReader>> BackupReader::Open(std::unique_ptr<BackupBytesInput> input,
                                                                 BackupDigest digest) {
  std::string head;
  CAIRN_RETURN_IF_ERROR(input->Read(0, kBackupPreludeBytes, head));
  if (head.size() < kBackupPreludeBytes) return TruncatedError(*input, kBackupPreludeBytes);
  const absl::StatusOr<std::size_t> bytes = BackupHeaderBytes(head);
  if (!bytes.ok()) return Annotate(bytes.status(), input->name());
  if (*bytes > input->size()) return TruncatedError(*input, *bytes);
  CAIRN_RETURN_IF_ERROR(input->Read(0, *bytes, head));
  if (head.size() < *bytes) return TruncatedError(*input, *bytes);
  absl::StatusOr<BackupInfo> info = DecodeBackupHeader(head);
  if (!info.ok()) return Corruption(input->name(), 0, MessageOf(info.status()));
  std::unique_ptr<BackupReader> reader(new BackupReader(std::move(input), *std::move(info), head));
  CAIRN_RETURN_IF_ERROR(reader->CheckSize(digest));
  return reader;
}

BackupReader::BackupReader(std::unique_ptr<BackupBytesInput> input, BackupInfo info, const std::string& head)
    : input_(std::move(input)),
      info_(std::move(info)),
      end_(BackupBytes(info_, head.size())),
      offset_(head.size()),
      chain_(DecodeBackupChecksum(std::string_view(head).substr(head.size() - kBackupChecksumBytes))) {
  digest_.Add(head);
}

// Detects a wrong length before gigabytes are copied.
absl::Status BackupReader::CheckSize(BackupDigest digest) const {
  const std::uint64_t whole = end_ + Sha256::kBytes;
  if (size() == whole) return absl::OkStatus();
  if (size() == end_) {
    if (digest == BackupDigest::kOptional) return absl::OkStatus();
    return Corruption(input_->name(), end_, "the SHA-256 at its end is missing");
  }
  if (size() < whole) return TruncatedError(*input_, whole);
  return Corruption(input_->name(), whole, fmt::format("it should end here, and has {} bytes", size()));
}

absl::Status BackupReader::ReadExactly(std::size_t length, std::string& bytes) {
  CAIRN_RETURN_IF_ERROR(input_->Read(offset_, length, bytes));
  if (bytes.size() < length)
    return TruncatedError(*input_, end_ + Sha256::kBytes);  // Truncated since Open().
  offset_ += length;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<BackupBlock>> BackupReader::Next(std::string& bytes) {
  const std::optional<BackupBlock> block = blocks_.Next();
  if (!block) {
    bytes.clear();
    CAIRN_RETURN_IF_ERROR(CheckEnd());
    return std::nullopt;
  }
  const std::uint64_t begin = offset_;
  CAIRN_RETURN_IF_ERROR(ReadExactly(block->bytes + kBackupChecksumBytes, bytes));
  digest_.Add(bytes);
  const std::uint64_t recorded = DecodeBackupChecksum(std::string_view(bytes).substr(block->bytes));
  bytes.resize(block->bytes);
  chain_ = Checksum(bytes, chain_);
  if (chain_ == recorded) return block;
  return Corruption(
      input_->name(), begin,
      fmt::format("the next {} bytes, which belong to {}: checksum {:016x} recorded, {:016x} found",
                  block->bytes, info_.image.files[block->file].name, recorded, chain_));
}

absl::Status BackupReader::VerifyRemaining() {
  std::string bytes;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<BackupBlock> block, Next(bytes));
    if (!block) return absl::OkStatus();
  }
}

absl::Status BackupReader::CheckEnd() {
  std::string bytes;
  const std::uint64_t begin = offset_;
  CAIRN_RETURN_IF_ERROR(ReadExactly(static_cast<std::size_t>(end_ - offset_), bytes));
  if (bytes.find_first_not_of('\0') != std::string::npos) {
    return Corruption(input_->name(), begin, "there should be nothing but zeroes up to the SHA-256");
  }
  digest_.Add(bytes);
  if (size() == end_) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(ReadExactly(Sha256::kBytes, bytes));
  if (bytes == digest_.Finish()) return absl::OkStatus();
  return Corruption(input_->name(), end_, "the SHA-256 does not match the contents");
}

}  // namespace cairn::kv::recovery
