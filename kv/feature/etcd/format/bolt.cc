#include "kv/feature/etcd/format/bolt.h"

#include <fmt/format.h>

#include <bit>
#include <span>

#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::bolt {
namespace {

constexpr int kDepthMax = 32;
constexpr std::size_t kBucketsMax = 256;
constexpr std::uint64_t kNodeBytesMax = 1 << 30;

struct Meta {
  std::uint64_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;
};

std::uint64_t IntegerAt(std::string_view bytes, std::size_t offset, std::size_t size) {
  return FromLittleEndian(bytes.substr(offset, size));
}

absl::StatusOr<std::string> ReadExactly(recovery::BackupBytesInput& input, std::uint64_t offset,
                                        std::size_t size) {
  std::string bytes;
  CAIRN_RETURN_IF_ERROR(input.Read(offset, size, bytes));
  if (bytes.size() < size) return Corruption(input.name(), input.size(), "the file is truncated");
  return bytes;
}

absl::StatusOr<Meta> ReadMetaPage(recovery::BackupBytesInput& input, std::uint64_t offset) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes,
                         ReadExactly(input, offset + kPageHeaderBytes, kMetaBytes + 8));
  if (IntegerAt(bytes, 0, 4) != kMagic || IntegerAt(bytes, 4, 4) != kVersion) {
    return Corruption(input.name(), offset, "expected a little-endian bbolt meta page of version 2");
  }
  if (IntegerAt(bytes, kMetaBytes, 8) != MetaChecksum(std::string_view(bytes).substr(0, kMetaBytes))) {
    return Corruption(input.name(), offset, "the meta page has a wrong checksum");
  }
  const Meta meta{.page_bytes = IntegerAt(bytes, 8, 4),
                  .root = IntegerAt(bytes, 16, 8),
                  .pages = IntegerAt(bytes, 40, 8),
                  .transaction = IntegerAt(bytes, 48, 8)};
  if (!std::has_single_bit(meta.page_bytes) || meta.page_bytes < 128 || meta.page_bytes > (16 << 20)) {
    return Corruption(input.name(), offset, fmt::format("invalid page size {}", meta.page_bytes));
  }
  return meta;
}

}  // namespace

absl::StatusOr<BucketReader> BucketReader::Open(recovery::BackupBytesInput& input) {
  // bbolt falls back to the intact meta page. Here that could silently drop the last transaction.
  CAIRN_ASSIGN_OR_RETURN(const Meta first, ReadMetaPage(input, 0));
  CAIRN_ASSIGN_OR_RETURN(const Meta second, ReadMetaPage(input, first.page_bytes));
  const Meta& meta = second.transaction > first.transaction ? second : first;
  if (meta.pages > input.size() / meta.page_bytes) {
    return Corruption(input.name(), input.size(),
                      fmt::format("the file is truncated: it should have {} pages of {} bytes", meta.pages,
                                  meta.page_bytes));
  }
  BucketReader reader(input);
  reader.page_bytes_ = meta.page_bytes;
  reader.pages_ = meta.pages;
  reader.root_ = meta.root;
  const auto add = [&](std::string_view name, std::string_view header) {
    if (header.size() < kBucketHeaderBytes) return reader.Damaged(meta.root, "a bucket header is too short");
    if (reader.buckets_.size() == kBucketsMax) return reader.Damaged(meta.root, "too many buckets for etcd");
    reader.buckets_.emplace(name, header);
    return absl::OkStatus();
  };
  Traversal traversal{.visit = add, .element_flags = kBucketElement};
  CAIRN_RETURN_IF_ERROR(reader.ScanPage(meta.root, 0, traversal));
  return reader;
}

absl::Status BucketReader::Scan(std::string_view bucket, Visit visit) {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return absl::OkStatus();
  scanned_pages_ = 0;
  Traversal traversal{.visit = visit};
  const std::string_view header = found->second;
  if (const std::uint64_t root = IntegerAt(header, 0, 8); root != 0) return ScanPage(root, 0, traversal);
  return ScanNode(root_, header.substr(kBucketHeaderBytes), 0, traversal);
}

absl::Status BucketReader::ScanPage(std::uint64_t page, int depth, Traversal& traversal) {
  if (page < 2 || page >= pages_)
    return Damaged(pages_, fmt::format("a reference to page {} of {}", page, pages_));
  CAIRN_ASSIGN_OR_RETURN(std::string node, ReadExactly(*input_, page * page_bytes_, page_bytes_));
  if (IntegerAt(node, 0, 8) != page) return Damaged(page, "the page has a wrong ID");
  const std::uint64_t span = 1 + IntegerAt(node, 12, 4);
  if (span > pages_ - page || span * page_bytes_ > kNodeBytesMax)
    return Damaged(page, "too many overflow pages");
  scanned_pages_ += span;
  if (depth > kDepthMax || scanned_pages_ > pages_) return Damaged(page, "the pages do not form a tree");
  if (span > 1) {
    CAIRN_ASSIGN_OR_RETURN(node, ReadExactly(*input_, page * page_bytes_, span * page_bytes_));
  }
  return ScanNode(page, node, depth, traversal);
}

absl::Status BucketReader::ScanNode(std::uint64_t page, std::string_view node, int depth,
                                    Traversal& traversal) {
  if (node.size() < kPageHeaderBytes) return Damaged(page, "an inline bucket is too short");
  const std::uint64_t type = IntegerAt(node, 8, 2);
  if (type != kBranchPage && type != kLeafPage) return Damaged(page, "expected a branch or leaf page");
  const bool leaf = type == kLeafPage;
  const std::uint64_t count = IntegerAt(node, 10, 2);
  const std::size_t elements_end = kPageHeaderBytes + count * kElementBytes;
  if (elements_end > node.size() || (count == 0 && !leaf)) return Damaged(page, "invalid element count");

  std::size_t data = elements_end;
  for (std::size_t at = kPageHeaderBytes; at < elements_end; at += kElementBytes) {
    const std::size_t position = at + IntegerAt(node, at + (leaf ? 4 : 0), 4);
    const std::size_t key_bytes = IntegerAt(node, at + (leaf ? 8 : 4), 4);
    const std::size_t value_bytes = leaf ? IntegerAt(node, at + 12, 4) : 0;
    // bbolt leaves no gaps, so this also detects a damaged count or size.
    if (position != data || key_bytes + value_bytes > node.size() - data)
      return Damaged(page, "an element has a wrong position or size");
    data += key_bytes + value_bytes;
    if (!leaf) {
      CAIRN_RETURN_IF_ERROR(ScanPage(IntegerAt(node, at + 8, 8), depth + 1, traversal));
      continue;
    }
    if (IntegerAt(node, at, 4) != traversal.element_flags)
      return Damaged(page, "buckets are not nested as etcd's are");
    const std::string_view key = node.substr(position, key_bytes);
    if (key <= traversal.last_key) return Damaged(page, "keys are out of order");
    traversal.last_key = key;
    CAIRN_RETURN_IF_ERROR(traversal.visit(key, node.substr(position + key_bytes, value_bytes)));
  }
  return absl::OkStatus();
}

absl::Status BucketReader::Damaged(std::uint64_t page, std::string_view what) const {
  return Corruption(input_->name(), page * page_bytes_, what);
}

namespace {

// Nodes of several pages need less padding, which counts against etcd's quota.
constexpr std::size_t kNodePages = 8;
// bbolt panics when it rebalances below a branch with one child.
constexpr std::size_t kElementsMin = 2;
constexpr std::size_t kKeyBytesMax = 32768;
constexpr std::uint64_t kFreelistAt = 2;

std::string PageHeader(std::uint64_t page, std::uint16_t type, std::size_t count, std::size_t overflow) {
  CAIRN_ASSERT(count < 0xffff, "{} elements in a node", count);
  return LittleEndian(page, 8) + LittleEndian(type, 2) + LittleEndian(count, 2) + LittleEndian(overflow, 4);
}

std::string BucketHeader(std::uint64_t root) { return LittleEndian(root, 8) + LittleEndian(0, 8); }

}  // namespace

absl::Status BucketWriter::Put(std::string_view key, std::string_view value) {
  if (key.empty() || key.size() > kKeyBytesMax) {
    return absl::InvalidArgumentError(fmt::format("etcd cannot store a name of {} bytes", key.size()));
  }
  if (!levels_.empty()) {
    const auto& [elements, data] = levels_[0];
    const std::size_t last = data.size() - elements.back().value_bytes - elements.back().key_bytes;
    CAIRN_ASSERT(key > std::string_view(data).substr(last, elements.back().key_bytes),
                 "keys are out of order");
  }
  return Add(0, key, value, 0);
}

absl::Status BucketWriter::EndBucket(std::string_view name) {
  if (levels_.empty()) {
    buckets_.emplace(name, BucketHeader(0) + PageHeader(0, kLeafPage, 0, 0));
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t root, EndTree());
  buckets_.emplace(name, BucketHeader(root));
  return absl::OkStatus();
}

absl::Status BucketWriter::Finish() {
  CAIRN_ASSERT(levels_.empty(), "the last bucket has not ended");
  for (const auto& [name, header] : buckets_) {
    CAIRN_RETURN_IF_ERROR(Add(0, name, header, kBucketElement));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t root, EndTree());
  const std::string common = LittleEndian(kMagic, 4) + LittleEndian(kVersion, 4) +
                             LittleEndian(page_bytes_, 4) + LittleEndian(0, 4) + BucketHeader(root) +
                             LittleEndian(kFreelistAt, 8) + LittleEndian(next_page_, 8);
  for (std::uint64_t transaction = 0; transaction < 2; ++transaction) {
    const std::string meta = common + LittleEndian(transaction, 8);
    CAIRN_RETURN_IF_ERROR(WritePages(transaction, kMetaPage, 0, meta + LittleEndian(MetaChecksum(meta), 8)));
  }
  return WritePages(kFreelistAt, kFreelistPage, 0, {});
}

absl::Status BucketWriter::Add(std::size_t level, std::string_view key, std::string_view value,
                               std::uint64_t word) {
  if (level == levels_.size()) levels_.emplace_back();
  auto& [elements, data] = levels_[level];
  elements.push_back({.key_bytes = key.size(), .value_bytes = value.size(), .word = word});
  data.append(key).append(value);
  if (elements.size() * kElementBytes + data.size() < kNodePages * page_bytes_ ||
      elements.size() < 2 * kElementsMin)
    return absl::OkStatus();
  // The elements kept back may be all that the level's last node gets.
  CAIRN_ASSIGN_OR_RETURN(const Node node, WriteNode(level, elements.size() - kElementsMin));
  return Add(level + 1, node.first_key, {}, node.page);
}

absl::StatusOr<BucketWriter::Node> BucketWriter::WriteNode(std::size_t level, std::size_t count) {
  auto& [elements, data] = levels_[level];
  const bool leaf = level == 0;
  std::string head(count * kElementBytes, '\0');
  std::size_t at = 0;
  const auto put = [&](std::uint64_t number, int bytes) {
    for (int i = 0; i < bytes; ++i) head[at++] = static_cast<char>(number >> 8 * i);
  };
  std::size_t data_bytes = 0;
  for (const Element& element : std::span(elements).first(count)) {
    const std::size_t position = head.size() + data_bytes - at;
    if (leaf) put(element.word, 4);
    put(position, 4);
    put(element.key_bytes, 4);
    leaf ? put(element.value_bytes, 4) : put(element.word, 8);
    data_bytes += element.key_bytes + element.value_bytes;
  }
  Node node{.first_key = data.substr(0, elements.front().key_bytes), .page = next_page_};
  CAIRN_RETURN_IF_ERROR(WritePages(next_page_, leaf ? kLeafPage : kBranchPage, count, head,
                                   std::string_view(data).substr(0, data_bytes)));
  next_page_ += pages_.size() / page_bytes_;
  data.erase(0, data_bytes);
  elements.erase(elements.begin(), elements.begin() + static_cast<std::ptrdiff_t>(count));
  return node;
}

absl::StatusOr<std::uint64_t> BucketWriter::EndTree() {
  CAIRN_ASSERT(!levels_.empty(), "a tree without elements");
  for (std::size_t level = 0;; ++level) {
    CAIRN_ASSIGN_OR_RETURN(const Node node, WriteNode(level, levels_[level].elements.size()));
    if (level + 1 == levels_.size()) {
      levels_.clear();
      return node.page;
    }
    CAIRN_RETURN_IF_ERROR(Add(level + 1, node.first_key, {}, node.page));
  }
}

absl::Status BucketWriter::WritePages(std::uint64_t page, std::uint16_t type, std::size_t count,
                                      std::string_view head, std::string_view data) {
  const std::size_t pages = (kPageHeaderBytes + head.size() + data.size() + page_bytes_ - 1) / page_bytes_;
  pages_.clear();
  pages_.append(PageHeader(page, type, count, pages - 1))
      .append(head)
      .append(data)
      .resize(pages * page_bytes_);
  return write_(page * page_bytes_, pages_);
}

}  // namespace cairn::kv::etcd::bolt
