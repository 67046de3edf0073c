#include "kv/store/history_scans.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

auto KeyIn(std::string_view keys) {
  return [keys](const auto& change) { return keys.substr(change.key_offset, change.key_size); };
}

}  // namespace

void ScannedKeys::Builder::Add(RevisionId id, std::string_view key) {
  changes_.push_back({.id = id,
                      .key_offset = static_cast<std::uint32_t>(keys_.size()),
                      .key_size = static_cast<std::uint32_t>(key.size())});
  keys_ += key;
}

ScannedKeys ScannedKeys::Builder::Finish(RevisionId begin, RevisionId end) && {
  CAIRN_ASSERT(keys_.size() <= UINT32_MAX, "a scan has {} bytes of keys", keys_.size());
  CAIRN_ASSERT(changes_.empty() || (begin <= changes_.front().id && changes_.back().id < end),
               "changes outside of revisions {} to {}", begin.main, end.main);
  const auto key_of = KeyIn(keys_);
  std::ranges::sort(changes_, {}, key_of);
  ScannedKeys scanned;
  scanned.begin_ = begin;
  scanned.end_ = end;
  scanned.changes_.reserve(changes_.size());
  for (Change change : changes_) {
    // Equal keys are adjacent, and the end of the buffer serves any key that it ends with.
    if (!scanned.keys_.ends_with(key_of(change))) scanned.keys_ += key_of(change);
    change.key_offset = static_cast<std::uint32_t>(scanned.keys_.size() - change.key_size);
    scanned.changes_.push_back(change);
  }
  scanned.keys_.shrink_to_fit();
  return scanned;
}

std::size_t ScannedKeys::bytes() const {
  constexpr std::size_t kNodeBytes = 256;  // This object, and its place in HistoryScans.
  return kNodeBytes + keys_.size() + changes_.size() * sizeof(Builder::Change);
}

std::vector<RevisionId> ScannedKeys::Find(const KeyRange& range, RevisionId from) const {
  const auto key_of = KeyIn(keys_);
  std::vector<RevisionId> found;
  for (auto change = std::ranges::lower_bound(changes_, std::string_view(range.begin), {}, key_of);
       change != changes_.end() && range.Contains(key_of(*change)); ++change) {
    if (change->id >= from) found.push_back(change->id);
  }
  std::ranges::sort(found);
  return found;
}

std::shared_ptr<const ScannedKeys> HistoryScans::Containing(RevisionId id) const {
  const absl::MutexLock lock(&mu_);
  const auto found = by_end_.upper_bound(id);
  return found != by_end_.end() && found->second->begin() <= id ? found->second : nullptr;
}

void HistoryScans::Add(ScannedKeys scanned) {
  auto shared = std::make_shared<const ScannedKeys>(std::move(scanned));
  const absl::MutexLock lock(&mu_);
  if (!by_end_.emplace(shared->end(), shared).second) return;
  by_age_.push_back(shared->end());
  bytes_ += shared->bytes();
  for (; bytes_ > max_bytes_; by_age_.pop_front())
    bytes_ -= by_end_.extract(by_age_.front()).mapped()->bytes();
}

}  // namespace cairn::kv
