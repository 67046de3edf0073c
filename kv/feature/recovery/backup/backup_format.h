// The backup file format. See docs/formats/backup.md. No I/O and no shared state.
#pragma once

#include <absl/status/statusor.h>
#include <openssl/evp.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/cluster_version.h"
#include "kv/model/revision.h"
#include "kv/store/directory/store_directory.h"

namespace cairn::kv::recovery {

// The contents of a backup's header.
struct BackupInfo {
  std::string program;  // The version of cairn that made it.
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  Revision revision = kFirstRevision;
  Revision compacted = kNeverCompacted;
  std::int64_t keys = 0;               // Live keys at `revision`.
  ImageManifest image;                 // The files that follow.
  std::string warning = {};            // What the backup may lack, if no quorum confirmed the member's state.
  ClusterVersion cluster_version = 0;  // 0: not recorded.
};

inline constexpr std::size_t kBackupPreludeBytes = 16;
inline constexpr std::size_t kBackupChecksumBytes = 8;
// A full block and its checksum take 1 MiB.
inline constexpr std::size_t kBackupBlockBytes = (1 << 20) - kBackupChecksumBytes;
inline constexpr std::size_t kBackupPageBytes = 512;

// Encodes the prelude, the description and their checksum.
std::string EncodeBackupHeader(const BackupInfo& info);
// Returns the header's length, given its first kBackupPreludeBytes. FailedPrecondition: a newer format.
// InvalidArgument: not a backup; the message names the file type if it is recognized.
absl::StatusOr<std::size_t> BackupHeaderBytes(std::string_view prelude);
// REQUIRES: `head` has the length that BackupHeaderBytes() returned.
absl::StatusOr<BackupInfo> DecodeBackupHeader(std::string_view head);

std::string EncodeBackupChecksum(std::uint64_t checksum);
std::uint64_t DecodeBackupChecksum(std::string_view bytes);

// A byte range of one store file. In the backup, a checksum follows it.
struct BackupBlock {
  std::size_t file = 0;
  std::uint64_t offset = 0;
  std::size_t bytes = 0;

  friend bool operator==(const BackupBlock&, const BackupBlock&) = default;
};

// Iterates over the blocks of a backup. An empty file has no block. `files` must outlive the iterator.
class BackupBlocks {
 public:
  explicit BackupBlocks(const std::vector<StoreImage::FileInfo>& files) : files_(files) {}
  [[nodiscard]] std::optional<BackupBlock> Next();

 private:
  const std::vector<StoreImage::FileInfo>& files_;
  std::size_t file_ = 0;
  std::uint64_t offset_ = 0;
};

// Returns the size of header, blocks and padding, without the SHA-256. REQUIRES: `info` was validated by
// DecodeBackupHeader() or built by this member.
std::uint64_t BackupBytes(const BackupInfo& info, std::size_t head_bytes);
// Returns the number of zero bytes between the last block, which ends at offset `end`, and the SHA-256.
std::size_t BackupPadding(std::uint64_t end);

// Incremental SHA-256. Not thread-safe.
class Sha256 {
 public:
  static constexpr std::size_t kBytes = 32;

  Sha256();
  void Add(std::string_view bytes);
  // Returns the digest. REQUIRES: Add() is not called afterwards.
  [[nodiscard]] std::string Finish();

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  };
  std::unique_ptr<EVP_MD_CTX, Free> context_;
};

}  // namespace cairn::kv::recovery
