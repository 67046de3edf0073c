#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"

#include <fmt/format.h>

#include <array>
#include <filesystem>
#include <system_error>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/etcd/format/restore_file.h"
#include "kv/recovery/backup/backup_reader.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kWriteBytes = 1 << 20;
constexpr std::uint64_t kPageBytes = 512;
// One large sync at the end would stall the log writes of a member on the same disk.
constexpr std::uint64_t kSyncBytes = 16 << 20;

std::string DirectoryOf(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return parent.empty() ? "." : parent;
}

}  // namespace

absl::StatusOr<std::unique_ptr<SnapshotFileWriter>> SnapshotFileWriter::Create(const std::string& path) {
  std::unique_ptr<SnapshotFileWriter> file(new SnapshotFileWriter(path));
  files::RemoveTree(file->part_);  // Left by a killed run.
  CAIRN_RETURN_IF_ERROR(files::Append(file->part_, {}));
  std::error_code error;
  std::filesystem::permissions(
      file->part_, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write, error);
  if (error) {
    return absl::PermissionDeniedError(fmt::format("cannot protect {}: {}", file->part_, error.message()));
  }
  return file;
}

SnapshotFileWriter::~SnapshotFileWriter() {
  if (!finished_) files::RemoveTree(part_);
}

absl::Status SnapshotFileWriter::Append(std::string_view bytes) {
  buffer_.append(bytes);
  return buffer_.size() < kWriteBytes + kv::recovery::Sha256::kBytes ? absl::OkStatus()
                                                                     : Write(kv::recovery::Sha256::kBytes);
}

absl::Status SnapshotFileWriter::Write(std::size_t keep) {
  const std::string_view bytes = std::string_view(buffer_).substr(0, buffer_.size() - keep);
  CAIRN_RETURN_IF_ERROR(files::Append(part_, bytes));
  digest_.Add(bytes);
  written_ += bytes.size();
  buffer_.erase(0, bytes.size());
  if (written_ - synced_ < kSyncBytes) return absl::OkStatus();
  synced_ = written_;
  return files::Sync(part_);
}

absl::Status SnapshotFileWriter::Finish() {
  if (buffer_.size() >= kv::recovery::Sha256::kBytes)
    CAIRN_RETURN_IF_ERROR(Write(kv::recovery::Sha256::kBytes));
  if (buffer_.size() != kv::recovery::Sha256::kBytes || written_ % kPageBytes != 0) {
    return absl::DataLossError(fmt::format(
        "the snapshot ended after {} bytes, which are not whole blocks and a checksum: take it once more",
        written_ + buffer_.size()));
  }
  if (digest_.Finish() != buffer_) {
    return absl::DataLossError(
        fmt::format("the {} bytes received do not match their SHA-256: take it once more", written_));
  }
  CAIRN_RETURN_IF_ERROR(files::Append(part_, buffer_));
  CAIRN_RETURN_IF_ERROR(files::Sync(part_));
  CAIRN_RETURN_IF_ERROR(files::Rename(part_, path_));
  finished_ = true;
  return files::Sync(DirectoryOf(path_));
}

bool MaybePrintSnapshotWarning(CommandContext& context, const std::string& path) {
  const std::string warning = kv::recovery::WarningOfBackup(path);
  if (warning.empty()) return false;
  context.Err(fmt::format("Warning: {}\n", Printable(warning)));
  return true;
}

RestoreNeeds RestoreNeeds::Of(kv::ClusterVersion version, std::string_view program) {
  constexpr std::array kFirstRelease = {"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"};
  static_assert(kFirstRelease.size() == kv::kSupportedClusterVersion);
  const bool is_known = version > 0 && version <= kFirstRelease.size();
  return {.cluster_version = version,
          .oldest_release = is_known ? kFirstRelease.at(version - 1) : Printable(program)};
}

std::string RestoreNeeds::Text() const {
  return fmt::format("{}; release {} and later can restore it",
                     cluster_version == 0 ? "not recorded" : std::to_string(cluster_version), oldest_release);
}

void WarnOfDroppedQuotas(CommandContext& context, const std::string& path) {
  if (const std::string dropped = kv::etcd::WarningOfDroppedQuotas(path); !dropped.empty())
    context.Err(fmt::format("Warning: {}\n", dropped));
}

}  // namespace cairn::ctl
