#include "cmd/cairnctl/commands/history/difference_spool.h"

#include <array>
#include <cstring>
#include <filesystem>

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using SpooledSizes = std::array<int, 2>;  // The sizes precede an entry's two messages.

constexpr std::uint64_t kSpoolKeepFree = 64 << 20;  // The disk may be a member's.

}  // namespace

absl::Status DifferenceSpool::Append(const KeyDifference& difference) {
  const SpooledSizes sizes = {static_cast<int>(difference.before.ByteSizeLong()),
                              static_cast<int>(difference.after.ByteSizeLong())};
  buffer_.resize(buffer_.size() + sizeof(sizes));
  std::memcpy(&buffer_[buffer_.size() - sizeof(sizes)], sizes.data(), sizeof(sizes));
  buffer_ += difference.before.SerializeAsString();
  buffer_ += difference.after.SerializeAsString();
  if (buffer_.size() < memory_bytes_) return absl::OkStatus();
  if (file_ == nullptr) {
    std::error_code error;
    const std::filesystem::path directory = std::filesystem::temp_directory_path(error);
    if (error)
      return absl::FailedPreconditionError("cannot use the temporary directory (TMPDIR): " + error.message());
    CAIRN_ASSIGN_OR_RETURN(file_, kv::ScratchFile::Open(directory / "cairnctl-", kSpoolKeepFree));
  }
  CAIRN_RETURN_IF_ERROR(file_->Append(buffer_));
  buffer_.clear();
  return absl::OkStatus();
}

absl::StatusOr<std::string> DifferenceSpool::Take(std::uint64_t& offset, std::size_t length) const {
  std::string bytes;
  if (offset < file_bytes()) {
    CAIRN_RETURN_IF_ERROR(file_->ReadAt(offset, length, bytes));
  } else {
    bytes = buffer_.substr(offset - file_bytes(), length);
  }
  if (bytes.size() != length) return absl::DataLossError("a temporary file is truncated");
  offset += length;
  return bytes;
}

absl::StatusOr<KeyDifference> DifferenceSpool::Read(std::uint64_t& offset) const {
  SpooledSizes sizes{};
  CAIRN_ASSIGN_OR_RETURN(const std::string head, Take(offset, sizeof(sizes)));
  std::memcpy(sizes.data(), head.data(), sizeof(sizes));
  CAIRN_ASSIGN_OR_RETURN(const std::string body, Take(offset, static_cast<std::size_t>(sizes[0]) +
                                                                  static_cast<std::size_t>(sizes[1])));
  KeyDifference difference;
  if (!difference.before.ParseFromArray(body.data(), sizes[0]) ||
      !difference.after.ParseFromArray(body.data() + sizes[0], sizes[1])) {
    return absl::DataLossError("a temporary file is damaged");
  }
  return difference;
}

}  // namespace cairn::ctl
