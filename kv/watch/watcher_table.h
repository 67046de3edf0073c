#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "kv/watch/watcher.h"

namespace cairn::kv {

// The watches of one stream by their ids. Owns them. Not thread-safe.
class WatcherTable {
 public:
  // Null if there is none.
  [[nodiscard]] WatcherState* Find(std::int64_t id) const;
  // The next unused ID, counting from zero. Never returns an ID twice.
  [[nodiscard]] std::int64_t ChooseId();
  // REQUIRES: its id is not taken.
  WatcherState& Insert(std::unique_ptr<WatcherState> watcher);
  // REQUIRES: it is in no list and no group.
  void Erase(WatcherState& watcher);
  // Keeps the ID of a watcher that the server cancelled, so that the client can still cancel it. The oldest
  // such watchers are evicted. REQUIRES: it is in no list and no group.
  void Retire(WatcherState& watcher);

  // Includes retired watchers.
  [[nodiscard]] const absl::flat_hash_map<std::int64_t, std::unique_ptr<WatcherState>>& all() const {
    return watchers_;
  }
  [[nodiscard]] std::size_t size() const { return watchers_.size(); }
  [[nodiscard]] std::size_t progress_watchers() const { return progress_watchers_; }

 private:
  absl::flat_hash_map<std::int64_t, std::unique_ptr<WatcherState>> watchers_;
  std::int64_t next_id_ = 0;
  std::deque<std::int64_t> retired_;  // Oldest first; bounded.
  std::size_t progress_watchers_ = 0;
};

}  // namespace cairn::kv
