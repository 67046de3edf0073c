#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kv/backup/backup_format.h"
#include "kv/backup/sha256.h"
#include "kv/store/directory/store_home.h"

namespace cairn::kv {

// Who makes a backup.
struct BackupOrigin {
  std::string program;
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
};

// The bytes of a backup, made of a store's image while they are asked for. One thread at a time. Destroying
// it removes the image, which may take a moment.
class BackupSource {
 public:
  static absl::StatusOr<std::unique_ptr<BackupSource>> Open(std::unique_ptr<StoreImage> image,
                                                            const BackupOrigin& origin);

  // Of what Next() gives, all together.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  // What comes next, 1 MiB at most but for the first piece, which names the files; empty at the end.
  absl::StatusOr<std::string> Next();

  // SHA-256 of all that Next() gave: the last thing in a backup. REQUIRES: Next() gave nothing more. Once.
  [[nodiscard]] std::string Digest() { return digest_.Finish(); }

 private:
  BackupSource(std::unique_ptr<StoreImage> image, BackupInfo info);

  absl::StatusOr<std::string> ReadBlock(const BackupBlock& block);

  const std::unique_ptr<StoreImage> image_;
  const BackupInfo info_;
  BackupBlocks blocks_{info_.image.files};
  std::string head_;  // Until it was given.
  const std::uint64_t bytes_;
  std::uint64_t given_ = 0;
  std::uint64_t chain_ = 0;  // The last checksum: the seed of the next one.
  Sha256 digest_;
};

}  // namespace cairn::kv
