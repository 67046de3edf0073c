#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "kv/recovery/backup/backup_reader.h"
#include "kv/recovery/backup/backup_source.h"

namespace cairn::kv::test {

class BytesInput final : public recovery::BackupBytesInput {
 public:
  explicit BytesInput(std::string bytes) : bytes_(std::move(bytes)) {}
  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    out = offset < bytes_.size() ? bytes_.substr(offset, length) : "";
    return absl::OkStatus();
  }

 private:
  const std::string name_ = "backup.db";
  const std::string bytes_;
};

inline absl::StatusOr<std::unique_ptr<recovery::BackupReader>> Read(
    std::string bytes, recovery::BackupDigest digest = recovery::BackupDigest::kRequired) {
  return recovery::BackupReader::Open(std::make_unique<BytesInput>(std::move(bytes)), digest);
}

// Returns the complete backup, as a client receives it.
inline std::string Make(std::unique_ptr<StoreImage> image) {
  const auto source = recovery::BackupSource::Open(
      std::move(image), {.program = "1.2.3", .cluster_id = 0xc1, .member_id = 0xa1});
  EXPECT_TRUE(source.ok()) << source.status();
  std::string bytes;
  while (true) {
    const absl::StatusOr<std::string> piece = (*source)->Next();
    EXPECT_TRUE(piece.ok()) << piece.status();
    if (!piece.ok() || piece->empty()) break;
    bytes += *piece;
  }
  EXPECT_EQ(bytes.size(), (*source)->bytes());
  return bytes + (*source)->Digest();
}

}  // namespace cairn::kv::test
