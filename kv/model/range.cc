#include "kv/model/range.h"

#include <algorithm>
#include <utility>

namespace cairn::kv {

KeyRange KeyRange::FromRequest(std::string_view key, std::string_view range_end) {
  if (range_end.empty()) {
    std::string successor(key);
    successor.push_back('\0');  // The smallest key above `key`.
    return {.begin = std::string(key), .end = std::move(successor)};
  }
  if (range_end == std::string_view("\0", 1))
    return {.begin = std::string(key), .end = {}, .unbounded = true};
  return {.begin = std::string(key), .end = std::string(range_end)};
}

KeyRange KeyRange::FromPrefix(const std::string& prefix) {
  std::string end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  if (!end.empty()) end.back() = static_cast<char>(end.back() + 1);
  return {.begin = prefix.empty() ? std::string(1, '\0') : prefix, .end = end, .unbounded = end.empty()};
}

void KeyIntervals::Add(std::string_view key, std::string_view range_end) {
  Add(SharedKey(key), SharedKey(range_end));
}

void KeyIntervals::Add(const SharedKey& key, const SharedKey& range_end) {
  if (range_end.empty()) return Insert(key, key.Successor());
  if (range_end == std::string_view("\0", 1)) return Insert(key, std::nullopt);
  if (key < range_end) Insert(key, range_end);
}

void KeyIntervals::AddAll(const KeyIntervals& other) {
  for (const auto& [begin, end] : other.by_begin_) Insert(begin, end);
}

void KeyIntervals::Insert(SharedKey begin, End end) {
  auto it = by_begin_.upper_bound(begin);
  if (it != by_begin_.begin()) {
    const auto before = std::prev(it);
    if (!before->second || *before->second >= begin) it = before;
  }
  // Merges every interval that begins before the new one ends.
  while (it != by_begin_.end() && (!end || it->first <= *end)) {
    begin = std::min(begin, it->first);
    if (end && (!it->second || *it->second > *end)) end = it->second;
    it = by_begin_.erase(it);
  }
  by_begin_.emplace(std::move(begin), std::move(end));
}

bool KeyIntervals::Contains(std::string_view key) const {
  auto it = by_begin_.upper_bound(key);
  if (it == by_begin_.begin()) return false;
  --it;
  return !it->second || key < *it->second;
}

std::optional<std::string_view> KeyIntervals::FirstOutside(std::string_view from) const {
  const auto after = by_begin_.upper_bound(from);
  if (after == by_begin_.begin()) return from;
  const End& end = std::prev(after)->second;
  if (!end) return std::nullopt;
  return std::max(from, end->view());
}

}  // namespace cairn::kv
