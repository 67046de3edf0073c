#include "kv/feature/recovery/backup/backup_format.h"

#include <fmt/format.h>

#include <algorithm>

#include "cairn/backup.pb.h"
#include "kv/datadir/member_folder.h"
#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {
namespace {

constexpr std::string_view kMagic = "cairnbak";
constexpr std::uint64_t kVersion = 1;
// Enough for a million files.
constexpr std::uint64_t kDescriptionMax = 64 << 20;
// Limit on the total file size, so that sums cannot overflow.
constexpr std::uint64_t kContentMax = std::uint64_t{1} << 60;

// etcd's database is a bbolt file, which starts with page ID 0.
constexpr std::string_view kBoltPage("\0\0\0\0\0\0\0\0", 8);

absl::Status CheckContent(const ImageManifest& image) {
  std::uint64_t content = 0;
  for (const StoreImage::FileInfo& file : image.files) {
    if (file.size > kContentMax || (content += file.size) > kContentMax) {
      return absl::InvalidArgumentError(
          fmt::format("{} has an invalid size of {} bytes", file.name, file.size));
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::string EncodeBackupChecksum(std::uint64_t checksum) {
  return LittleEndian(checksum, static_cast<int>(kBackupChecksumBytes));
}

std::uint64_t DecodeBackupChecksum(std::string_view bytes) {
  CAIRN_ASSERT(bytes.size() == kBackupChecksumBytes, "size={}", bytes.size());
  return FromLittleEndian(bytes);
}

std::string EncodeBackupHeader(const BackupInfo& info) {
  v1::BackupDescription description;
  description.set_program(info.program);
  description.set_cluster_version(info.cluster_version);
  description.set_cluster_id(info.cluster_id);
  description.set_member_id(info.member_id);
  description.set_revision(info.revision.value());
  description.set_compacted_revision(info.compacted.value());
  description.set_keys(info.keys);
  description.set_image(info.image.Encode());
  description.set_warning(info.warning);
  const std::string bytes = description.SerializeAsString();
  std::string head(kMagic);
  head += LittleEndian(kVersion, 4);
  head += LittleEndian(bytes.size(), 4);
  head += bytes;
  return head + EncodeBackupChecksum(Checksum(head));
}

absl::StatusOr<std::size_t> BackupHeaderBytes(std::string_view prelude) {
  CAIRN_ASSERT(prelude.size() == kBackupPreludeBytes, "size={}", prelude.size());
  if (!prelude.starts_with(kMagic)) {
    if (prelude.starts_with(kBoltPage)) {
      return absl::InvalidArgumentError("this is not a cairn backup; it looks like one of etcd");
    }
    if (kPlaceholderStart.starts_with(prelude)) {
      return absl::InvalidArgumentError(
          "this is a copy of cairn's member/snap/db, a placeholder that holds no data. The data is in the "
          "rest "
          "of that data directory: keep it, start cairnd on it, and run 'snapshot save'");
    }
    for (const std::string_view magic : {"\x1f\x8b", "PK\x03\x04", "\x28\xb5\x2f\xfd", "\3757zXZ", "BZh"}) {
      if (prelude.starts_with(magic))
        return absl::InvalidArgumentError("the file is compressed; unpack it first");
    }
    return absl::InvalidArgumentError("this is not a cairn backup");
  }
  // Check the version first: a newer format may use a different checksum.
  const std::uint64_t version = FromLittleEndian(prelude.substr(8, 4));
  if (version > kVersion) {
    return absl::FailedPreconditionError(fmt::format(
        "the backup has format {}, and this program knows formats up to {}: use the version that made it",
        version, kVersion));
  }
  const std::uint64_t bytes = FromLittleEndian(prelude.substr(12, 4));
  if (version != kVersion || bytes > kDescriptionMax) {
    return absl::InvalidArgumentError(fmt::format("format {} and a head of {} bytes", version, bytes));
  }
  return kBackupPreludeBytes + static_cast<std::size_t>(bytes) + kBackupChecksumBytes;
}

absl::StatusOr<BackupInfo> DecodeBackupHeader(std::string_view head) {
  CAIRN_ASSERT(head.size() >= kBackupPreludeBytes + kBackupChecksumBytes, "size={}", head.size());
  const std::string_view covered = head.substr(0, head.size() - kBackupChecksumBytes);
  const std::uint64_t recorded = DecodeBackupChecksum(head.substr(covered.size()));
  if (const std::uint64_t found = Checksum(covered); found != recorded) {
    return absl::InvalidArgumentError(
        fmt::format("checksum {:016x} recorded, {:016x} found", recorded, found));
  }
  const std::string_view bytes = covered.substr(kBackupPreludeBytes);
  v1::BackupDescription description;
  if (!description.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return absl::InvalidArgumentError("the description in the header is malformed");
  }
  BackupInfo info{.program = description.program(),
                  .cluster_id = description.cluster_id(),
                  .member_id = description.member_id(),
                  .revision = Revision{description.revision()},
                  .compacted = Revision{description.compacted_revision()},
                  .keys = description.keys(),
                  .image = {},
                  .warning = description.warning(),
                  .cluster_version = description.cluster_version()};
  CAIRN_ASSIGN_OR_RETURN(info.image, ImageManifest::Decode(description.image()));
  CAIRN_RETURN_IF_ERROR(CheckContent(info.image));
  return info;
}

std::optional<BackupBlock> BackupBlocks::Next() {
  while (file_ < files_.size() && offset_ == files_[file_].size) {
    ++file_;
    offset_ = 0;
  }
  if (file_ == files_.size()) return std::nullopt;
  const std::uint64_t bytes = std::min<std::uint64_t>(files_[file_].size - offset_, kBackupBlockBytes);
  const BackupBlock block{.file = file_, .offset = offset_, .bytes = static_cast<std::size_t>(bytes)};
  offset_ += bytes;
  return block;
}

std::size_t BackupPadding(std::uint64_t end) {
  return static_cast<std::size_t>((kBackupPageBytes - end % kBackupPageBytes) % kBackupPageBytes);
}

std::uint64_t BackupBytes(const BackupInfo& info, std::size_t head_bytes) {
  std::uint64_t end = head_bytes;
  for (const StoreImage::FileInfo& file : info.image.files) {
    const std::uint64_t blocks = (file.size + kBackupBlockBytes - 1) / kBackupBlockBytes;
    end += file.size + blocks * kBackupChecksumBytes;
  }
  return end + BackupPadding(end);
}

// These calls fail only when out of memory, or if OpenSSL was built without SHA-256.
Sha256::Sha256() : context_(EVP_MD_CTX_new()) {
  CAIRN_ASSERT(context_ != nullptr, "no memory for a digest");
  const int begun = EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr);
  CAIRN_ASSERT(begun == 1, "OpenSSL has no SHA-256");
}

void Sha256::Add(std::string_view bytes) {
  const int added = EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size());
  CAIRN_ASSERT(added == 1, "OpenSSL rejected {} bytes", bytes.size());
}

std::string Sha256::Finish() {
  std::string digest(kBytes, '\0');
  const int finished =
      EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  CAIRN_ASSERT(finished == 1, "OpenSSL could not end a digest");
  return digest;
}

}  // namespace cairn::kv::recovery
