#include "kv/store/deletion_price.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "kv/model/errors.h"
#include "kv/store/range/range_iterator.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A deletion writes its key to `revisions`, `index` and `versions`, and a lease's key also to `lease`. The
// keys of one request go in order, so each table stores little more than where a key differs from the last.
// A further copy stands for the tables' own indexes and filters.
constexpr std::uint64_t kCopiesOfAKey = 4;
constexpr std::uint64_t kCopiesOfALeasedKey = 5;
constexpr std::uint64_t kBytesPerDeletedKey = 64;
constexpr std::size_t kKeysBetweenWholeOnes = 16;  // RocksDB's restart interval.

std::size_t SharedBytes(std::string_view a, std::string_view b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

// The price of ascending keys.
class PriceSum {
 public:
  void Add(std::string_view key, LeaseId lease) {
    const std::uint64_t copies = lease == LeaseId{} ? kCopiesOfAKey : kCopiesOfALeasedKey;
    const std::size_t shared = SharedBytes(key, last_);
    bytes_ += kBytesPerDeletedKey + copies * (key.size() - shared + shared / kKeysBetweenWholeOnes);
    last_ = key;
  }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint64_t bytes_ = 0;
  std::string last_;
};

}  // namespace

absl::StatusOr<std::uint64_t> PriceDeletion(const View& view, const DeletedKeys& keys,
                                            const ReadLimits& limits) {
  KeyBudget budget(limits.max_keys, limits.cancelled);
  PriceSum price;
  if (const auto* range = std::get_if<KeyRange>(&keys)) {
    // Deleted keys cost time but no space. So they count only for a caller that must not block, and not when
    // the limit asks what the first so many keys cost.
    KeyBudget scanned(limits.in_memory ? limits.max_keys : KeyBudget::kUnlimited, limits.cancelled);
    RangeIterator live(view, *range, schema::EndOf(view.current()), scanned);
    for (; live.Valid() && price.bytes() <= limits.max_bytes; live.Next()) {
      if (!budget.TryConsume()) return errors::WouldBlock();
      price.Add(live.key(), live.info().lease);
    }
    CAIRN_RETURN_IF_ERROR(live.status());
    return price.bytes();
  }
  const CursorBounds attached = schema::AttachedRows(std::get<LeaseId>(keys));
  const std::unique_ptr<Cursor> rows = view.kv().NewCursor(Family::kLease, attached, view.snapshot());
  for (rows->Seek(attached.lower); rows->Valid() && price.bytes() <= limits.max_bytes; rows->Next()) {
    if (!budget.TryConsume()) return errors::WouldBlock();
    price.Add(schema::AttachedKey(rows->key()), std::get<LeaseId>(keys));
  }
  CAIRN_RETURN_IF_ERROR(rows->status());
  return price.bytes();
}

std::uint64_t PriceOfOneKey(std::string_view key) { return PriceOfAllKeys(1, key.size()); }

std::uint64_t PriceOfAllKeys(std::uint64_t keys, std::uint64_t key_bytes) {
  return kBytesPerDeletedKey * keys + kCopiesOfALeasedKey * key_bytes;
}

}  // namespace cairn::kv
