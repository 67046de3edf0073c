#include "kv/etcd/format/bolt_writer.h"

#include <fmt/format.h>

#include <span>

#include "kv/etcd/format/bolt_format.h"
#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::bolt {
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
  if (!levels_.empty()) CAIRN_ASSERT(key > levels_[0].elements.back().key, "keys are out of order");
  return Add(0, {.key = std::string(key), .value = std::string(value)});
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
    CAIRN_RETURN_IF_ERROR(Add(0, {.key = name, .value = header, .flags = kBucketElement}));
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

absl::Status BucketWriter::Add(std::size_t level, Element element) {
  if (level == levels_.size()) levels_.emplace_back();
  Level& pending = levels_[level];
  pending.bytes += kElementBytes + element.key.size() + element.value.size();
  pending.elements.push_back(std::move(element));
  if (pending.bytes < kNodePages * page_bytes_ || pending.elements.size() < 2 * kElementsMin)
    return absl::OkStatus();
  // The elements kept back may be all that the level's last node gets.
  CAIRN_ASSIGN_OR_RETURN(Element parent, WriteNode(level, pending.elements.size() - kElementsMin));
  return Add(level + 1, std::move(parent));
}

absl::StatusOr<BucketWriter::Element> BucketWriter::WriteNode(std::size_t level, std::size_t count) {
  Level& pending = levels_[level];
  const bool leaf = level == 0;
  const std::span<const Element> elements(pending.elements.data(), count);
  std::string body;
  std::size_t data = count * kElementBytes;
  for (const Element& element : elements) {
    const std::size_t position = data - body.size();
    if (leaf) body += LittleEndian(element.flags, 4);
    body += LittleEndian(position, 4);
    body += LittleEndian(element.key.size(), 4);
    body += leaf ? LittleEndian(element.value.size(), 4) : LittleEndian(element.child, 8);
    data += element.key.size() + element.value.size();
  }
  for (const Element& element : elements) body.append(element.key).append(element.value);

  Element parent{.key = elements.front().key, .child = next_page_};
  CAIRN_RETURN_IF_ERROR(WritePages(next_page_, leaf ? kLeafPage : kBranchPage, count, body));
  next_page_ += PagesFor(body);
  pending.bytes -= body.size();
  pending.elements.erase(pending.elements.begin(),
                         pending.elements.begin() + static_cast<std::ptrdiff_t>(count));
  return parent;
}

absl::StatusOr<std::uint64_t> BucketWriter::EndTree() {
  CAIRN_ASSERT(!levels_.empty(), "a tree without elements");
  for (std::size_t level = 0;; ++level) {
    CAIRN_ASSIGN_OR_RETURN(Element parent, WriteNode(level, levels_[level].elements.size()));
    if (level + 1 == levels_.size()) {
      levels_.clear();
      return parent.child;
    }
    CAIRN_RETURN_IF_ERROR(Add(level + 1, std::move(parent)));
  }
}

absl::Status BucketWriter::WritePages(std::uint64_t page, std::uint16_t type, std::size_t count,
                                      std::string_view body) {
  std::string bytes = PageHeader(page, type, count, PagesFor(body) - 1);
  bytes.append(body).resize(PagesFor(body) * page_bytes_);
  return write_(page * page_bytes_, bytes);
}

std::size_t BucketWriter::PagesFor(std::string_view body) const {
  return (kPageHeaderBytes + body.size() + page_bytes_ - 1) / page_bytes_;
}

}  // namespace cairn::kv::etcd::bolt
