#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/ordered_kv.h"
#include "kv/store/table_files.h"

namespace cairn::kv {

// A deterministic in-memory OrderedKv without background work, for tests and simulation. Crash() discards
// unflushed writes. Thread-safe.
class MemoryKv final : public OrderedKv {
 public:
  MemoryKv();

  std::unique_ptr<WriteBatch> NewBatch() override;
  absl::Status Write(WriteBatch& batch) override;
  // It counts as one write.
  std::unique_ptr<BulkWrite> NewBulkWrite() override;
  TableFiles& files() override { return *files_; }
  absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family family, std::string_view key,
                                                   const KvSnapshot* snapshot) override;
  absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> MultiGet(Family family,
                                                                     std::span<const std::string> keys,
                                                                     const KvSnapshot* snapshot,
                                                                     CacheUse cache) override;
  std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds, const KvSnapshot* snapshot) override;
  std::unique_ptr<KvSnapshot> NewSnapshot() override;
  absl::Status FlushAll() override;
  // One file named "content", as Serialize() makes it.
  absl::Status Checkpoint(const std::string& directory) override;
  absl::Status CompactAll(std::atomic<bool>& /*cancelled*/) override { return absl::OkStatus(); }
  [[nodiscard]] std::vector<std::string> Tables() const override { return {}; }
  absl::Status CheckTable(const std::string& /*path*/) override { return absl::OkStatus(); }
  [[nodiscard]] std::uint64_t unflushed_bytes() const override;
  [[nodiscard]] std::uint64_t bytes_on_disk() const override;

  // Reverts to the last flush. REQUIRES: no snapshot or cursor is open.
  void Crash();

  // Encodes and decodes the flushed content. Load() rejects malformed input.
  [[nodiscard]] std::string Serialize() const;
  static absl::StatusOr<std::unique_ptr<MemoryKv>> Load(std::string_view bytes);

  // The number of versions and tombstones in memory: at most one per key unless a snapshot pins more.
  [[nodiscard]] std::size_t versions() const;

  // Batches written so far.
  [[nodiscard]] std::uint64_t writes() const;
  // Schedules a flush right after write `number`; RocksDB may flush at any time.
  void FlushAfterWrite(std::uint64_t number);

 private:
  class Batch;
  class Bulk;
  class Files;
  class Snapshot;
  class MemoryCursor;
  class Value;

  using Shared = std::shared_ptr<const std::string>;  // Null: deleted.
  // A key's values with the number of the write that made them, ascending.
  using History = std::vector<std::pair<std::uint64_t, Shared>>;
  using Map = std::map<std::string, History, std::less<>>;
  struct Stale {
    std::uint64_t replaced_by;
    Family family;
    std::string key;
  };
  struct Undo {
    Family family;
    std::string key;
    Shared before;
  };

  void Set(Family family, std::string_view key, Shared value) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] static const Shared& At(const History& history, std::uint64_t number);
  void Release(std::uint64_t number);
  // Drops versions that no open snapshot and no later one can see.
  void DropStaleVersions(Map& map, Map::iterator it) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::uint64_t OldestSnapshot() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::unique_ptr<TableFiles> files_;
  mutable absl::Mutex mu_;
  std::array<Map, kFamilies> maps_ ABSL_GUARDED_BY(mu_);
  std::uint64_t number_ ABSL_GUARDED_BY(mu_) = 0;                // The number of the last write.
  std::uint64_t removals_ ABSL_GUARDED_BY(mu_) = 0;              // Keys erased from `maps_`.
  std::multiset<std::uint64_t> snapshots_ ABSL_GUARDED_BY(mu_);  // Write numbers of open snapshots.
  // Keys with a version that only a snapshot keeps, and the write that replaced it. Ascending.
  std::deque<Stale> stale_ ABSL_GUARDED_BY(mu_);
  std::vector<Undo> undo_ ABSL_GUARDED_BY(mu_);         // Since the last flush, oldest first.
  std::uint64_t flush_after_ ABSL_GUARDED_BY(mu_) = 0;  // A write's number; 0: none.
  std::uint64_t unflushed_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t content_bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
