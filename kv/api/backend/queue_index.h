#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "kv/model/range.h"
#include "kv/store/reader.h"

namespace cairn::kv::api {

// The keys of one lock or election in order of creation, kept current from the store's history. Without it
// every waiter would scan all others. Not thread-safe, except for in_use().
class QueueIndex {
 public:
  // `free_bytes` is the budget of all indexes.
  QueueIndex(KeyRange range, std::atomic<std::ptrdiff_t>& free_bytes)
      : range_(std::move(range)), free_bytes_(free_bytes) {}
  ~QueueIndex() { Clear(); }
  QueueIndex(const QueueIndex&) = delete;
  QueueIndex& operator=(const QueueIndex&) = delete;

  struct Position {
    Revision revision;                       // When this held; at least the store's revision at the call.
    bool exists = false;                     // The key exists with that create revision.
    std::optional<std::string> before = {};  // The key's predecessor.
  };
  // Returns nullopt if the keys exceed the budget.
  absl::StatusOr<std::optional<Position>> Find(Reader& reader, const std::string& key, Revision created);
  [[nodiscard]] bool in_use() const { return in_use_; }

 private:
  absl::Status Load(Reader& reader);
  // False if loading again is cheaper, or the history is gone.
  [[nodiscard]] bool CatchUp(Reader& reader);
  void Insert(std::string_view key, Revision created);
  void Erase(std::string_view key);
  void Clear();

  const KeyRange range_;
  std::atomic<std::ptrdiff_t>& free_bytes_;
  std::map<std::string, Revision, std::less<>> created_;
  std::set<std::pair<Revision, std::string_view>> order_;  // Views into `created_`.
  Revision revision_;
  std::atomic<bool> in_use_{false};
  bool too_large_ = false;
};

// The QueueIndex of each queue, alive while a call holds it. Thread-safe; outlives the indexes.
class QueueIndexes {
 public:
  explicit QueueIndexes(std::ptrdiff_t max_bytes = 16 << 20) : free_bytes_(max_bytes) {}

  std::shared_ptr<QueueIndex> Of(const KeyRange& range);

 private:
  std::atomic<std::ptrdiff_t> free_bytes_;
  absl::Mutex mu_;
  std::map<std::string, std::weak_ptr<QueueIndex>> by_begin_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
