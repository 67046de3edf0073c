#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"

namespace cairn::kv {

// A FIFO cache of recently written or read rows of `revisions`. A lookup is lock-free and costs a few CPU
// cache misses, against one to two microseconds in RocksDB's memory.
//
// Rows are immutable within a generation, so entries are never stale. Thread-safe.
class RecordCache {
 public:
  // Larger rows are not cached.
  static constexpr std::size_t kMaxRow = 16 << 10;

  // Uses about `bytes` of memory, allocated lazily, plus any blocks pinned by older Contents.
  explicit RecordCache(std::size_t bytes);

  // Pins the currently cached rows. It may also see rows inserted later.
  class Contents {
   public:
    // Returns empty on a miss; no row is empty.
    [[nodiscard]] std::string_view Find(RevisionId id) const;
    // For a batch, call PrefetchSlot() for all rows, then PrefetchRow(), then Find(), so that the CPU cache
    // misses overlap.
    void PrefetchSlot(RevisionId id) const;
    void PrefetchRow(RevisionId id) const;

   private:
    friend class RecordCache;

    // Null if the slot has another tag or its block is not in `blocks_`.
    [[nodiscard]] const char* RowAt(const std::atomic<std::uint64_t>& slot, std::uint64_t tag) const;

    std::shared_ptr<void> slot_pages_;
    std::span<std::atomic<std::uint64_t>> slots_;  // Empty until the first row.
    std::vector<std::shared_ptr<char[]>> blocks_;  // Ascending.
    std::uint64_t first_block_ = 1;                // The number of blocks_.front().
  };
  // Never null.
  [[nodiscard]] std::shared_ptr<const Contents> Pin() const;

  void Insert(RevisionId id, std::string_view row);

 private:
  void BeginBlock() ABSL_EXCLUSIVE_LOCKS_REQUIRED(inserting_);

  const std::size_t block_bytes_;
  const std::size_t max_blocks_;
  const std::size_t max_slots_;

  absl::Mutex inserting_ ABSL_ACQUIRED_BEFORE(mu_);
  std::shared_ptr<const Contents> newest_ ABSL_GUARDED_BY(inserting_);  // `contents_`, without a second lock.
  std::size_t used_ ABSL_GUARDED_BY(inserting_) = 0;                    // Bytes used in the newest block.

  mutable absl::Mutex mu_;
  std::shared_ptr<const Contents> contents_ ABSL_GUARDED_BY(mu_);  // Changed with inserting_ held.
};

// Reads the neighbours of a replaced record together with it. Keys that are renewed periodically, such as
// node Leases, are replaced in about the order in which they were written, and a scan is several times
// cheaper than point reads. Where the neighbours are not used, it reads about one for each miss.
// Belongs to one generation. Thread-safe.
class RecordReadahead {
 public:
  explicit RecordReadahead(std::size_t bytes) : rows_(bytes) {}

  struct Row {
    std::shared_ptr<const void> owner;
    std::string_view bytes;  // Empty: a point read has to decide.
  };
  // Like the record cache, it may return a row that compaction has removed.
  Row Find(OrderedKv& kv, RevisionId id);

 private:
  Row FindCached(RevisionId id);
  void ReadAround(OrderedKv& kv, RevisionId wanted);

  RecordCache rows_;
  std::atomic<std::int64_t> credit_{-256};  // In small rows. A few misses start no scan.
};

}  // namespace cairn::kv
