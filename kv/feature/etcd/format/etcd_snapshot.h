#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_schema.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/model/cluster_version.h"
#include "kv/model/progress.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::etcd {

// Tells a snapshot that a cairn member served, whose restore raises the revision, from one that moves a
// cluster. It lies in unused bytes of page 0, which etcd ignores and clears with its first write.
struct BackupLabel {
  std::int64_t keys = 0;               // Live keys.
  ClusterVersion cluster_version = 0;  // 0 from releases up to 0.6.0.
};

inline constexpr std::string_view kLabelMagic = "cairnsnp";
inline constexpr std::size_t kLabelOffset = bolt::kPageHeaderBytes + bolt::kMetaBytes + 8;
inline constexpr std::size_t kLabelBytes = kLabelMagic.size() + 8 + 4;
inline constexpr std::size_t kLabelEnd = kLabelOffset + kLabelBytes;

// `head` is the start of a file.
inline std::optional<BackupLabel> BackupLabelOf(std::string_view head) {
  if (head.size() < kLabelEnd || !head.substr(kLabelOffset).starts_with(kLabelMagic)) return std::nullopt;
  return BackupLabel{
      .keys = static_cast<std::int64_t>(FromLittleEndian(head.substr(kLabelEnd - 12, 8))),
      .cluster_version = static_cast<ClusterVersion>(FromLittleEndian(head.substr(kLabelEnd - 4, 4)))};
}

// nullopt removes the label. REQUIRES: `head` holds page 0.
inline void SetBackupLabel(std::string& head, std::optional<BackupLabel> label) {
  head.replace(kLabelOffset, kLabelBytes,
               label ? std::string(kLabelMagic) + LittleEndian(static_cast<std::uint64_t>(label->keys), 8) +
                           LittleEndian(label->cluster_version, 4)
                     : std::string(kLabelBytes, '\0'));
}

// etcd's database: a snapshot file, or member/snap/db of a data directory. One thread.
class Snapshot {
 public:
  // As `etcdctl snapshot status` of 3.4 and 3.5 computes them.
  struct Summary {
    std::uint32_t hash = 0;
    Revision revision = kFirstRevision;
    std::int64_t rows = 0;  // Total over all buckets.
    std::uint64_t bytes = 0;
  };

  // Verifies the trailing SHA-256 if there is one.
  static absl::StatusOr<Snapshot> Open(std::unique_ptr<recovery::BackupBytesInput> input,
                                       recovery::BackupDigest digest, Progress progress);

  [[nodiscard]] Revision compacted() const { return compacted_; }
  [[nodiscard]] std::uint64_t consistent_index() const { return consistent_index_; }
  [[nodiscard]] const std::string& storage_version() const { return storage_version_; }  // Empty before 3.6.
  [[nodiscard]] const std::optional<BackupLabel>& label() const { return label_; }
  [[nodiscard]] const Progress& progress() const { return progress_; }
  [[nodiscard]] bool has_digest() const {
    return input_->size() % recovery::kBackupPageBytes == recovery::Sha256::kBytes;
  }
  recovery::BackupBytesInput& input() { return *input_; }
  bolt::BucketReader& file() { return file_; }

  // Visits changes in order, including those left by an unfinished compaction. Returns the current revision.
  absl::StatusOr<Revision> ScanChanges(absl::FunctionRef<absl::Status(const EtcdChange&)> visit,
                                       std::string_view step = "reading keys");
  absl::Status ScanLeases(absl::FunctionRef<absl::Status(const LeaseRow&)> visit);
  // Also decodes every change and lease.
  absl::StatusOr<Summary> Summarize();

  // The error for a row that cannot be decoded.
  [[nodiscard]] absl::Status InvalidRow(std::string_view bucket, std::string_view key) const;

 private:
  Snapshot(std::unique_ptr<recovery::BackupBytesInput> input, bolt::BucketReader file, Progress progress)
      : input_(std::move(input)), file_(std::move(file)), progress_(std::move(progress)) {}

  absl::Status CheckDigest(recovery::BackupDigest digest);
  absl::Status ReadMetaRow(std::string_view key, std::string_view value);

  std::unique_ptr<recovery::BackupBytesInput> input_;
  bolt::BucketReader file_;
  Progress progress_;
  std::optional<BackupLabel> label_;
  Revision compacted_ = kNeverCompacted;
  std::uint64_t consistent_index_ = 0;
  std::string storage_version_;
};

// The SHA-256 of the first `bytes` bytes.
absl::StatusOr<std::string> DigestOfFile(recovery::BackupBytesInput& input, std::uint64_t bytes,
                                         const Progress& progress);

}  // namespace cairn::kv::etcd
