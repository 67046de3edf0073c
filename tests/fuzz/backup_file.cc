// Fuzzes the backup reader: returned data must be checksummed, and declared sizes must not be trusted.
//
// Input: a file's description and body. It is read raw, and again after a valid header, so that mutations get
// past the first checksum.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "kv/feature/recovery/backup/backup_reader.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"
#include "tests/fuzz/protobuf_log.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

using kv::recovery::BackupInfo;
using kv::recovery::BackupReader;

class Input final : public kv::recovery::BackupBytesInput {
 public:
  explicit Input(std::string bytes) : bytes_(std::move(bytes)) {}
  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    CAIRN_ASSERT(length <= bytes_.size(), "{} of {} bytes asked for", length, bytes_.size());
    out = bytes_.substr(std::min<std::uint64_t>(offset, bytes_.size()), length);
    return absl::OkStatus();
  }

 private:
  const std::string name_ = "input";
  const std::string bytes_;
};

absl::Status ReadAll(const std::string& bytes) {
  if (bytes.size() < kv::recovery::kBackupPreludeBytes) return absl::InvalidArgumentError("short");
  auto reader = BackupReader::Open(std::make_unique<Input>(bytes), kv::recovery::BackupDigest::kOptional);
  return reader.ok() ? (*reader)->VerifyRemaining() : reader.status();
}

// A backup's first bytes around any description.
std::string HeadOf(std::string_view description) {
  BackupInfo none;
  none.image = {.origin = "", .position = "", .files = {{.name = "x", .size = 0}}};
  std::string head = kv::recovery::EncodeBackupHeader(none).substr(0, kv::recovery::kBackupPreludeBytes);
  for (int i = 0; i < 4; ++i) head[12 + i] = static_cast<char>(description.size() >> 8 * i);
  head += description;
  return head + kv::recovery::EncodeBackupChecksum(Checksum(head));
}

bool RunBackupFile(std::string_view input) {
  SilenceProtobufLog();
  ReadAll(std::string(input)).IgnoreError();
  const std::string head = HeadOf(input);
  const absl::StatusOr<BackupInfo> info = kv::recovery::DecodeBackupHeader(head);
  if (!info.ok()) return false;
  const std::string again = kv::recovery::EncodeBackupHeader(*info);
  const absl::StatusOr<BackupInfo> reread = kv::recovery::DecodeBackupHeader(again);
  CAIRN_ASSERT(reread.ok(), "{}", MessageOf(reread.status()));
  CAIRN_ASSERT(kv::recovery::EncodeBackupHeader(*reread) == again, "another description came back");
  const std::uint64_t bytes = kv::recovery::BackupBytes(*info, head.size());
  CAIRN_ASSERT(bytes % kv::recovery::kBackupPageBytes == 0 && bytes >= head.size(), "{} bytes", bytes);
  // Files of nothing but zeroes, whose checksums are wrong.
  if (bytes <= (1 << 16)) ReadAll(head + std::string(bytes - head.size(), '\0')).IgnoreError();
  return true;
}

std::vector<std::string> BackupFileSeeds() {
  std::vector<std::string> seeds;
  for (const std::uint64_t size :
       {std::uint64_t{0}, std::uint64_t{8}, std::uint64_t{5000}, std::uint64_t{1} << 40}) {
    BackupInfo info{.program = "0.1.0",
                    .cluster_id = 7,
                    .member_id = 8,
                    .revision = kv::Revision{300},
                    .compacted = kv::Revision{20},
                    .keys = 3,
                    .image = {.origin = "store-1", .position = "index 17 term 3", .files = {}}};
    info.image.files.push_back({.name = "000012.sst", .size = size});
    info.image.files.push_back({.name = "CURRENT", .size = 16});
    const std::string head = kv::recovery::EncodeBackupHeader(info);
    seeds.push_back(
        head.substr(kv::recovery::kBackupPreludeBytes,
                    head.size() - kv::recovery::kBackupPreludeBytes - kv::recovery::kBackupChecksumBytes));
  }
  return seeds;
}

}  // namespace

extern const Target kBackupFile = {"backup_file", RunBackupFile, BackupFileSeeds};

}  // namespace cairn::fuzz
