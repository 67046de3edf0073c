#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kv/api/backend/backup_stream.h"
#include "kv/feature/recovery/backup/backup_format.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv::recovery {

// Streams a store image in the backup format. Not thread-safe.
class BackupSource final : public BackupStream {
 public:
  static absl::StatusOr<std::unique_ptr<BackupSource>> Open(std::unique_ptr<StoreImage> image,
                                                            const BackupOrigin& origin);

  [[nodiscard]] std::uint64_t bytes() const override { return bytes_; }
  // Only the first piece, the header, may exceed 1 MiB.
  absl::StatusOr<std::string> Next() override;
  [[nodiscard]] std::string Digest() override { return digest_.Finish(); }

  [[nodiscard]] const schema::StateRow& state() const { return state_; }
  [[nodiscard]] std::uint64_t file_bytes() const { return bytes_ + Sha256::kBytes; }
  // Passes the whole file to `append`, instead of Next() and Digest().
  absl::Status CopyTo(absl::FunctionRef<absl::Status(std::string piece)> append);

 private:
  BackupSource(std::unique_ptr<StoreImage> image, BackupInfo info, const schema::StateRow& state);

  absl::StatusOr<std::string> ReadBlock(const BackupBlock& block);

  const std::unique_ptr<StoreImage> image_;
  const BackupInfo info_;
  const schema::StateRow state_;
  BackupBlocks blocks_{info_.image.files};
  std::string head_;  // Empty once Next() has returned it.
  const std::uint64_t bytes_;
  std::uint64_t emitted_ = 0;
  std::uint64_t chain_ = 0;  // The last checksum: the seed of the next one.
  Sha256 digest_;
};

}  // namespace cairn::kv::recovery
