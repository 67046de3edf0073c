#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/directory/store_home.h"

// How a backup is laid out, byte by byte. The page that draws it: kv/backup/README.md.
namespace cairn::kv {

// What a backup says of itself at its beginning.
struct BackupInfo {
  std::string program;  // The version of cairn that made it.
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  Revision revision = kFirstRevision;
  Revision compacted = kNeverCompacted;
  std::int64_t keys = 0;  // Alive at `revision`.
  ImageManifest image;    // The files that follow.
};

inline constexpr std::size_t kBackupPreludeBytes = 16;
inline constexpr std::size_t kBackupChecksumBytes = 8;
// With its checksum a whole block has 1 MiB.
inline constexpr std::size_t kBackupBlockBytes = (1 << 20) - kBackupChecksumBytes;
inline constexpr std::size_t kBackupPageBytes = 512;

// Prelude, description, checksum.
std::string EncodeBackupHead(const BackupInfo& info);
// How long the head is that begins with these kBackupPreludeBytes. FailedPrecondition: a newer format;
// InvalidArgument: not a backup, with what it may be instead.
absl::StatusOr<std::size_t> BackupHeadBytes(std::string_view prelude);
// REQUIRES: `head` is as long as BackupHeadBytes() says.
absl::StatusOr<BackupInfo> DecodeBackupHead(std::string_view head);

// The eight bytes of a checksum and back.
std::string EncodeBackupChecksum(std::uint64_t checksum);
std::uint64_t DecodeBackupChecksum(std::string_view bytes);

// A part of one file, which stands in the backup with a checksum behind it.
struct BackupBlock {
  std::size_t file = 0;
  std::uint64_t offset = 0;
  std::size_t bytes = 0;

  friend bool operator==(const BackupBlock&, const BackupBlock&) = default;
};

// The blocks of a backup in their order. A file without bytes has none.
class BackupBlocks {
 public:
  explicit BackupBlocks(const std::vector<StoreImage::FileInfo>& files) : files_(files) {}  // Outlive it.
  [[nodiscard]] std::optional<BackupBlock> Next();

 private:
  const std::vector<StoreImage::FileInfo>& files_;
  std::size_t file_ = 0;
  std::uint64_t offset_ = 0;
};

// Head, blocks and padding; the digest comes on top. REQUIRES: DecodeBackupHead() took `info`, or this member
// made it.
std::uint64_t BackupBytes(const BackupInfo& info, std::size_t head_bytes);
// The zeroes between the last block and the digest. REQUIRES: `end` is where the last block ends.
std::size_t BackupPadding(std::uint64_t end);

}  // namespace cairn::kv
