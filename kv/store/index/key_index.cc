#include "kv/store/index/key_index.h"

#include <algorithm>

#include "raft/base/assert.h"

namespace cairn::kv {

KeyIndex::KeyIndex(std::size_t table_bytes)
    : table_bytes_(table_bytes), active_(std::make_shared<KeyTable>(table_bytes_)) {
  absl::MutexLock lock(&mu_);
  Publish();
}

void KeyIndex::Publish() {
  auto tables = std::make_shared<Tables>();
  tables->unwritten.push_back(active_);
  for (auto it = frozen_.rbegin(); it != frozen_.rend(); ++it) tables->unwritten.push_back(it->table);
  tables->hot_keys = hot_keys_;
  tables_ = std::move(tables);
}

std::shared_ptr<const KeyIndex::Tables> KeyIndex::tables() const {
  absl::MutexLock lock(&mu_);
  return tables_;
}

bool KeyIndex::Empty() const {
  const std::shared_ptr<const Tables> all = tables();
  return std::ranges::all_of(all->unwritten, [](const auto& table) { return table->size() == 0; });
}

void KeyIndex::Freeze(Revision last) {
  auto fresh = std::make_shared<KeyTable>(table_bytes_);
  absl::MutexLock lock(&mu_);
  if (!frozen_.empty()) {
    CAIRN_ASSERT(frozen_.back().last <= last, "frozen up to {} after {}", last, frozen_.back().last);
  }
  frozen_.push_back({.table = active_, .last = last});
  active_ = std::move(fresh);
  Publish();
}

void KeyIndex::WaitForCapacity(std::size_t max) const {
  const auto has_space = [this, max]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return write_failed_ || frozen_.size() <= max;
  };
  absl::MutexLock lock(&mu_);
  mu_.Await(absl::Condition(&has_space));
}

void KeyIndex::MarkWriteFailed() {
  absl::MutexLock lock(&mu_);
  write_failed_ = true;
}

std::optional<KeyIndex::Frozen> KeyIndex::OldestFrozen() const {
  absl::MutexLock lock(&mu_);
  if (frozen_.empty()) return std::nullopt;
  return frozen_.front();
}

void KeyIndex::DropOldestFrozen(std::shared_ptr<const KeyTable> hot_keys) {
  std::shared_ptr<const KeyTable> dropped;  // Freed outside the lock, as are the old hot keys.
  absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(!frozen_.empty(), "no frozen table to drop");
  dropped = frozen_.front().table;
  frozen_.erase(frozen_.begin());
  // Replaced atomically with the drop: the dropped table may supersede the old hot keys.
  hot_keys_.swap(hot_keys);
  Publish();
}

}  // namespace cairn::kv
