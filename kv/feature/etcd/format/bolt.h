#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/feature/recovery/backup/backup_reader.h"

namespace cairn::kv::etcd::bolt {

// Constants of the bbolt file format. See docs/formats/etcd-database.md.
inline constexpr std::uint32_t kMagic = 0xed0cdaed;
inline constexpr std::uint32_t kVersion = 2;

inline constexpr std::size_t kPageHeaderBytes = 16;
inline constexpr std::size_t kElementBytes = 16;
inline constexpr std::size_t kBucketHeaderBytes = 16;
inline constexpr std::size_t kMetaBytes = 56;  // Without the checksum.

inline constexpr std::uint16_t kBranchPage = 0x01;
inline constexpr std::uint16_t kLeafPage = 0x02;
inline constexpr std::uint16_t kMetaPage = 0x04;
inline constexpr std::uint16_t kFreelistPage = 0x10;
inline constexpr std::uint32_t kBucketElement = 0x01;

// FNV-1a.
constexpr std::uint64_t MetaChecksum(std::string_view meta) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : meta) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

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

// Builds a bbolt file bottom-up from sorted rows, with one node per tree level in memory. One thread.
class BucketWriter {
 public:
  using WriteAt = std::function<absl::Status(std::uint64_t offset, std::string_view bytes)>;

  explicit BucketWriter(WriteAt write, std::size_t page_bytes = 4096)
      : write_(std::move(write)), page_bytes_(page_bytes) {}

  // Pages are written in order, except that Finish() writes this many bytes at the start.
  [[nodiscard]] std::uint64_t head_bytes() const { return kHeadPages * page_bytes_; }

  // REQUIRES: `key` is above the previous key of this bucket.
  absl::Status Put(std::string_view key, std::string_view value);
  // Names the rows put since the last call. Buckets may come in any order.
  absl::Status EndBucket(std::string_view name);
  // REQUIRES: there is a bucket, and the last one has ended.
  absl::Status Finish();

 private:
  static constexpr std::uint64_t kHeadPages = 3;  // Two meta pages and the freelist.

  struct Element {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    std::uint64_t word = 0;  // The flags in a leaf, and the child's page in a branch.
  };
  struct Level {
    std::vector<Element> elements;
    std::string data;  // Their keys and values, in turn.
  };
  struct Node {
    std::string first_key;
    std::uint64_t page = 0;
  };

  absl::Status Add(std::size_t level, std::string_view key, std::string_view value, std::uint64_t word);
  // Writes the first `count` pending elements of `level`.
  absl::StatusOr<Node> WriteNode(std::size_t level, std::size_t count);
  absl::StatusOr<std::uint64_t> EndTree();  // Returns the root page.
  // The contents are `head` and then `data`.
  absl::Status WritePages(std::uint64_t page, std::uint16_t type, std::size_t count, std::string_view head,
                          std::string_view data = {});

  const WriteAt write_;
  const std::size_t page_bytes_;
  std::uint64_t next_page_ = kHeadPages;
  std::string pages_;         // The last that were written.
  std::deque<Level> levels_;  // Leaves first.
  std::map<std::string, std::string> buckets_;
};

}  // namespace cairn::kv::etcd::bolt
