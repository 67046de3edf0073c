#include "kv/watch/watcher.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kMaxRetiredWatchers = 1024;

}  // namespace

WatcherState* WatcherTable::Find(std::int64_t id) const {
  const auto found = watchers_.find(id);
  return found == watchers_.end() ? nullptr : found->second.get();
}

std::int64_t WatcherTable::ChooseId() {
  while (watchers_.contains(next_id_)) ++next_id_;
  return next_id_++;
}

WatcherState& WatcherTable::Insert(std::unique_ptr<WatcherState> owned) {
  WatcherState& watcher = *owned;
  const bool inserted = watchers_.emplace(watcher.id, std::move(owned)).second;
  CAIRN_ASSERT(inserted, "the id is taken: {}", watcher.id);
  if (watcher.progress_notify) ++progress_watchers_;
  return watcher;
}

void WatcherTable::Erase(WatcherState& watcher) {
  CAIRN_ASSERT(watcher.group == nullptr, "watch {} is still in its group", watcher.id);
  if (watcher.progress_notify) --progress_watchers_;
  std::erase(retired_, watcher.id);
  watchers_.erase(watcher.id);
}

void WatcherTable::Retire(WatcherState& watcher) {
  CAIRN_ASSERT(watcher.group == nullptr, "watch {} is still in its group", watcher.id);
  retired_.push_back(watcher.id);
  if (retired_.size() <= kMaxRetiredWatchers) return;
  WatcherState* const oldest = Find(retired_.front());
  CAIRN_ASSERT(oldest != nullptr, "id={}", retired_.front());
  Erase(*oldest);
}

}  // namespace cairn::kv
