#include "kv/store/count/rank_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cairn::kv {

void RankTable::Append(Boundary boundary) {
  Push(std::move(boundary));
  while (bytes() > max_bytes_ && boundaries_.size() > 2) {
    span_keys_ *= 2;
    key_bytes_ = 0;
    for (Boundary& old : std::exchange(boundaries_, {})) Push(std::move(old));
  }
}

void RankTable::Push(Boundary boundary) {
  const std::size_t size = boundaries_.size();
  if (size >= 2 && boundary.rank - boundaries_[size - 2].rank <= span_keys_) {
    key_bytes_ -= boundaries_.back().key.size();
    boundaries_.pop_back();
  }
  key_bytes_ += boundary.key.size();
  boundaries_.push_back(std::move(boundary));
}

std::span<const RankTable::Boundary> RankTable::Within(const KeyRange& range) const {
  const auto up_to_end = boundaries().first(range.unbounded ? boundaries_.size() : FirstAbove(range.end));
  const auto below = [&range](const Boundary& one) { return !one.unbounded && one.key < range.begin; };
  return {std::ranges::partition_point(up_to_end, below), up_to_end.end()};
}

std::size_t RankTable::FirstAbove(std::string_view key) const {
  const auto not_above = [key](const Boundary& one) { return !one.IsAbove(key); };
  return static_cast<std::size_t>(std::ranges::partition_point(boundaries_, not_above) - boundaries_.begin());
}

std::optional<RankCache::Match> RankCache::Find(const KeyRange& range, const KeySetId& id,
                                                std::int64_t first_position) {
  absl::MutexLock lock(&mu_);
  std::optional<Match> best;
  std::int64_t best_score = 0;
  auto best_entry = entries_.end();
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry) {
    Match match;
    if (!id.revision || entry->id.revision != id.revision) {
      if (!id.position || !entry->id.position || *entry->id.position < first_position) continue;
      match.from = *entry->id.position;
      match.to = *id.position;
    }
    const auto within = entry->table->Within(range);
    if (within.size() < 2) continue;
    // A change weighs more than a key, or a distant table would win by keys that the wanted state lacks.
    const std::int64_t score = KeysBetween(within) - 2 * match.changes();
    if (best && score <= best_score) continue;
    match.table = entry->table;
    best = std::move(match);
    best_score = score;
    best_entry = entry;
  }
  if (best) entries_.splice(entries_.begin(), entries_, best_entry);
  return best;
}

void RankCache::Insert(const KeySetId& id, RankTable table, const Match* source) {
  if (table.bytes() > max_table_bytes()) return;
  std::list<Entry> evicted;  // Freed outside the lock.
  absl::MutexLock lock(&mu_);
  bytes_ += table.bytes();
  entries_.push_front({.id = id, .table = std::make_shared<const RankTable>(std::move(table))});
  while (bytes_ > max_bytes_ || entries_.size() > kMaxTables) {
    bytes_ -= entries_.back().table->bytes();
    evicted.splice(evicted.end(), entries_, std::prev(entries_.end()));
  }
  if (source == nullptr) return;
  // The source is evicted next unless it is used again, so that one busy range cannot evict all others.
  const auto old = std::ranges::find(entries_, source->table, &Entry::table);
  if (old != entries_.end()) entries_.splice(entries_.end(), entries_, old);
}

}  // namespace cairn::kv
