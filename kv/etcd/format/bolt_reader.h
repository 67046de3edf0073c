#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "kv/recovery/backup/backup_reader.h"

namespace cairn::kv::etcd::bolt {

// Reads the top-level buckets of a bbolt file, with one node per tree level in memory. The file is untrusted:
// whatever it holds, a scan reads no more pages than the file has. One thread.
class BucketReader {
 public:
  using Visit = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;
  using Buckets = std::map<std::string, std::string, std::less<>>;  // Name to bucket header.

  // `input` must outlive the reader.
  static absl::StatusOr<BucketReader> Open(recovery::BackupBytesInput& input);

  [[nodiscard]] const Buckets& buckets() const { return buckets_; }
  [[nodiscard]] std::uint64_t bytes() const { return pages_ * page_bytes_; }  // Includes free pages.
  [[nodiscard]] std::uint64_t scanned_bytes() const { return scanned_pages_ * page_bytes_; }

  // In strictly ascending key order. A missing bucket is empty. `visit` must not start another scan.
  absl::Status Scan(std::string_view bucket, Visit visit);

 private:
  struct Traversal {
    Visit visit;
    std::uint32_t element_flags = 0;
    std::string last_key = {};
  };

  explicit BucketReader(recovery::BackupBytesInput& input) : input_(&input) {}

  absl::Status ScanPage(std::uint64_t page, int depth, Traversal& traversal);
  absl::Status ScanNode(std::uint64_t page, std::string_view node, int depth, Traversal& traversal);
  [[nodiscard]] absl::Status Damaged(std::uint64_t page, std::string_view what) const;

  recovery::BackupBytesInput* input_;
  std::uint64_t page_bytes_ = 0;
  std::uint64_t pages_ = 0;
  std::uint64_t root_ = 0;
  std::uint64_t scanned_pages_ = 0;  // By the current scan.
  Buckets buckets_;
};

}  // namespace cairn::kv::etcd::bolt
