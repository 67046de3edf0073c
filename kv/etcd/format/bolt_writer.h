#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv::etcd::bolt {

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
    std::string key;
    std::string value = {};   // In a leaf.
    std::uint32_t flags = 0;  // In a leaf.
    std::uint64_t child = 0;  // In a branch.
  };
  struct Level {
    std::vector<Element> elements;
    std::size_t bytes = 0;
  };

  absl::Status Add(std::size_t level, Element element);
  // Writes the first `count` pending elements of `level`. Returns the element for the parent.
  absl::StatusOr<Element> WriteNode(std::size_t level, std::size_t count);
  absl::StatusOr<std::uint64_t> EndTree();  // Returns the root page.
  absl::Status WritePages(std::uint64_t page, std::uint16_t type, std::size_t count, std::string_view body);
  [[nodiscard]] std::size_t PagesFor(std::string_view body) const;

  const WriteAt write_;
  const std::size_t page_bytes_;
  std::uint64_t next_page_ = kHeadPages;
  std::deque<Level> levels_;  // Leaves first.
  std::map<std::string, std::string> buckets_;
};

}  // namespace cairn::kv::etcd::bolt
