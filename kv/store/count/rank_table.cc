#include "kv/store/count/rank_table.h"

#include <algorithm>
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

}  // namespace cairn::kv
