#include "kv/store/record_cache.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <span>
#include <string>
#include <utility>

#include "kv/store/schema/schema.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

// The header of each row in a block.
struct RecordHead {
  std::int64_t main;
  std::uint32_t sub;
  std::uint32_t size;
};
constexpr std::size_t kAlignment = 8;

// A slot holds the block number (40 bits; 0 means empty), the offset in units of kAlignment (17 bits), and a
// tag of the ID (7 bits) that rules out most other rows without reading them.
constexpr int kTagBits = 7;
constexpr int kOffsetBits = 17;
constexpr std::size_t kMaxBlock = kAlignment << kOffsetBits;
constexpr std::size_t kMinBlock = 64 << 10;

constexpr std::uint64_t EncodeSlot(std::uint64_t block, std::size_t offset, std::uint64_t tag) {
  return block << (kOffsetBits + kTagBits) | offset / kAlignment << kTagBits | tag;
}
constexpr std::uint64_t BlockOf(std::uint64_t slot) { return slot >> (kOffsetBits + kTagBits); }
constexpr std::size_t OffsetOf(std::uint64_t slot) {
  return (slot >> kTagBits & ((1 << kOffsetBits) - 1)) * kAlignment;
}
constexpr std::uint64_t TagOf(std::uint64_t slot) { return slot & ((1 << kTagBits) - 1); }

// Set associativity. Consecutive rows, which are often read together, share a set and thus a cache line.
constexpr std::size_t kWays = 4;

struct SlotKey {
  explicit SlotKey(RevisionId id)
      : number(static_cast<std::uint64_t>(id.main.value()) +
               static_cast<std::uint64_t>(id.sub) * 0x9e3779b97f4a7c15),
        tag(number * 0xd6e8feb86659fd93 >> (64 - kTagBits)) {}

  [[nodiscard]] std::span<std::atomic<std::uint64_t>> SlotsIn(
      std::span<std::atomic<std::uint64_t>> slots) const {
    return slots.subspan(number & (slots.size() - 1) & ~(kWays - 1), kWays);
  }

  std::uint64_t number;
  std::uint64_t tag;
};

}  // namespace

RecordCache::RecordCache(std::size_t bytes)
    : block_bytes_(std::clamp(std::bit_floor(bytes / 32), kMinBlock, kMaxBlock)),
      max_blocks_(std::max<std::size_t>(bytes / block_bytes_, 2)),
      max_slots_(std::bit_ceil(std::max(bytes / 128, kWays))),
      newest_(std::make_shared<const Contents>()),
      contents_(newest_) {}

const char* RecordCache::Contents::RowAt(const std::atomic<std::uint64_t>& slot, std::uint64_t tag) const {
  const std::uint64_t at = slot.load(std::memory_order_acquire);
  // Unsigned wraparound lets one comparison exclude both older and newer blocks.
  if (TagOf(at) != tag || BlockOf(at) - first_block_ >= blocks_.size()) return nullptr;
  return blocks_[BlockOf(at) - first_block_].get() + OffsetOf(at);
}

void RecordCache::Contents::PrefetchSlot(RevisionId id) const {
  if (!slots_.empty()) __builtin_prefetch(SlotKey(id).SlotsIn(slots_).data());
}

void RecordCache::Contents::PrefetchRow(RevisionId id) const {
  if (slots_.empty()) return;
  const SlotKey slot_key(id);
  for (const std::atomic<std::uint64_t>& slot : slot_key.SlotsIn(slots_)) {
    if (const char* row = RowAt(slot, slot_key.tag)) __builtin_prefetch(row);
  }
}

std::string_view RecordCache::Contents::Find(RevisionId id) const {
  if (slots_.empty()) return {};
  const SlotKey slot_key(id);
  for (const std::atomic<std::uint64_t>& slot : slot_key.SlotsIn(slots_)) {
    const char* row = RowAt(slot, slot_key.tag);
    if (row == nullptr) continue;
    RecordHead head;
    std::memcpy(&head, row, sizeof(head));
    if (head.main == id.main.value() && head.sub == id.sub) return {row + sizeof(head), head.size};
  }
  return {};
}

std::shared_ptr<const RecordCache::Contents> RecordCache::Pin() const {
  absl::MutexLock lock(&mu_);
  return contents_;
}

void RecordCache::BeginBlock() {
  const std::shared_ptr<const Contents> before = newest_;  // The oldest block is freed outside `mu_`.
  auto contents = std::make_shared<Contents>(*before);
  if (contents->slots_.empty()) {
    // The kernel zeroes each page on first use, so the first read after a start does not pay for all slots.
    const std::size_t bytes = max_slots_ * sizeof(std::atomic<std::uint64_t>);
    void* const pages = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CAIRN_ASSERT(pages != MAP_FAILED, "no memory for {} bytes of the record cache", bytes);
    contents->slot_pages_.reset(pages, [bytes](void* mapped) { ::munmap(mapped, bytes); });
    contents->slots_ = {static_cast<std::atomic<std::uint64_t>*>(pages), max_slots_};
  }
  if (contents->blocks_.size() == max_blocks_) {
    contents->blocks_.erase(contents->blocks_.begin());
    ++contents->first_block_;
  }
  contents->blocks_.push_back(std::make_shared_for_overwrite<char[]>(block_bytes_));
  used_ = 0;
  newest_ = contents;
  absl::MutexLock lock(&mu_);
  contents_ = std::move(contents);
}

void RecordCache::Insert(RevisionId id, std::string_view row) {
  if (row.size() > kMaxRow) return;
  const RecordHead head{.main = id.main.value(),
                        .sub = static_cast<std::uint32_t>(id.sub),
                        .size = static_cast<std::uint32_t>(row.size())};
  const std::size_t needed = (sizeof(head) + row.size() + kAlignment - 1) / kAlignment * kAlignment;

  absl::MutexLock lock(&inserting_);
  if (!newest_->Find(id).empty()) return;  // Two readers missed it at the same time.
  if (newest_->blocks_.empty() || used_ + needed > block_bytes_) BeginBlock();
  char* to = newest_->blocks_.back().get() + used_;
  std::memcpy(to, &head, sizeof(head));
  std::memcpy(to + sizeof(head), row.data(), row.size());

  const SlotKey slot_key(id);
  const std::span<std::atomic<std::uint64_t>> candidates = slot_key.SlotsIn(newest_->slots_);
  const auto block = [](const std::atomic<std::uint64_t>& slot) {
    return BlockOf(slot.load(std::memory_order_relaxed));
  };
  const std::uint64_t last_block = newest_->first_block_ + newest_->blocks_.size() - 1;
  // Release: a reader that sees the slot also sees the row.
  std::ranges::min_element(candidates, {}, block)
      ->store(EncodeSlot(last_block, used_, slot_key.tag), std::memory_order_release);
  used_ += needed;
}

namespace {

constexpr std::int64_t kReadaheadRevisions = 256;
constexpr std::int64_t kMaxReadaheadCost = 512;
constexpr std::int64_t kMaxReadaheadCredit = 8192;
constexpr std::int64_t kSeekCost = 32;
constexpr std::int64_t kLookupCost = 2;  // What a point read adds to the cost of its row.

std::int64_t ScanCostOf(std::string_view row) { return 1 + std::ssize(row) / 1024; }

}  // namespace

RecordReadahead::Row RecordReadahead::Find(OrderedKv& kv, RevisionId id) {
  Row row = FindCached(id);
  if (!row.bytes.empty() || ++credit_ <= 0) return row;
  ReadAround(kv, id);
  return FindCached(id);
}

RecordReadahead::Row RecordReadahead::FindCached(RevisionId id) {
  std::shared_ptr<const RecordCache::Contents> contents = rows_.Pin();
  const std::string_view bytes = contents->Find(id);
  if (!bytes.empty() && credit_ < kMaxReadaheadCredit) credit_ += kLookupCost + ScanCostOf(bytes);
  return {.owner = std::move(contents), .bytes = bytes};
}

// An error only ends the scan: it may concern a row that nobody needs, and the engine reports damage itself.
void RecordReadahead::ReadAround(OrderedKv& kv, RevisionId wanted) {
  const std::int64_t first = wanted.main.value() - wanted.main.value() % kReadaheadRevisions;
  const RevisionId start{.main = Revision{first}, .sub = 0};
  // If that row is here, an earlier scan has reached its limit before the wanted one.
  const std::string from = schema::RevisionKey(rows_.Pin()->Find(start).empty() ? start : wanted);
  const std::string to = schema::RevisionKey(schema::EndOf(Revision{first + (kReadaheadRevisions - 1)}));
  const auto cursor =
      kv.NewCursor(Family::kRevisions, {.lower = from, .upper = to, .cache = CacheUse::kBypass});
  std::int64_t cost = kSeekCost;
  for (cursor->Seek(from); cursor->Valid() && cost < kMaxReadaheadCost; cursor->Next()) {
    const absl::StatusOr<RevisionId> id = schema::DecodeRevisionKey(cursor->key());
    if (!id.ok()) break;
    rows_.Insert(*id, cursor->value());
    cost += ScanCostOf(cursor->value());
  }
  credit_ -= std::min(cost, kMaxReadaheadCredit);
}

}  // namespace cairn::kv
