#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/feature/recovery/backup/backup_format.h"
#include "kv/feature/recovery/backup/backup_input.h"

namespace cairn::kv::recovery {

// Whether the trailing SHA-256 must be present. Block checksums are verified either way.
enum class BackupDigest : std::uint8_t { kRequired, kOptional };

// Reads a backup sequentially, and returns only bytes whose checksum it has verified. Reports damage as a
// Corruption() with the offset. Not thread-safe.
class BackupReader {
 public:
  // Checks the header and the file size. InvalidArgument: not a backup. FailedPrecondition: a newer format.
  static absl::StatusOr<std::unique_ptr<BackupReader>> Open(std::unique_ptr<BackupBytesInput> input,
                                                            BackupDigest digest);

  [[nodiscard]] const BackupInfo& info() const { return info_; }
  [[nodiscard]] std::uint64_t size() const { return input_->size(); }

  // Reads the next block into `bytes`. Returns nullopt once the whole backup has been read and verified.
  absl::StatusOr<std::optional<BackupBlock>> Next(std::string& bytes);
  // Verifies and discards the remaining blocks.
  absl::Status VerifyRemaining();
  // The chained checksum of the header and all blocks read so far.
  [[nodiscard]] std::uint64_t checksum() const { return chain_; }

 private:
  BackupReader(std::unique_ptr<BackupBytesInput> input, BackupInfo info, const std::string& head);

  absl::Status ReadExactly(std::size_t length, std::string& bytes);
  absl::Status CheckSize(BackupDigest digest) const;
  absl::Status CheckEnd();

  const std::unique_ptr<BackupBytesInput> input_;
  const BackupInfo info_;
  const std::uint64_t end_;  // Offset of the SHA-256.
  BackupBlocks blocks_{info_.image.files};
  std::uint64_t offset_;  // Read position.
  std::uint64_t chain_;   // The last checksum: the seed of the next one.
  Sha256 digest_;
};

}  // namespace cairn::kv::recovery
