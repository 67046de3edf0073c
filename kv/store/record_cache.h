#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "kv/model/revision.h"

namespace cairn::kv {

// Rows of `revisions` by their ids: what was written or read last, the oldest goes first. RocksDB takes one
// to two microseconds for each that it has in memory; Contents::Find() is a few cache misses and takes no
// lock.
//
// A row never changes while its generation lasts, so nothing here can be out of date, and anything may be
// missing. Thread-safe.
class RecordCache {
 public:
  // A row up to this size is kept.
  static constexpr std::size_t kMaxRow = 4 << 10;

  // Takes about `bytes` of memory, none before the first row, and what Contents of before still hold.
  explicit RecordCache(std::size_t bytes);

  // The rows that are here now, and some that come later. They stay as long as this does.
  class Contents {
   public:
    // Empty if it is not here: no row is empty.
    [[nodiscard]] std::string_view Find(RevisionId id) const;
    // Who wants many rows calls the first for all of them, then the second, then Find(): so the processor
    // waits for memory twice, not twice for each.
    void PrefetchPlace(RevisionId id) const;
    void PrefetchRow(RevisionId id) const;

   private:
    friend class RecordCache;

    // Null if the place has another tag, or its block is not among ours.
    [[nodiscard]] const char* RowAt(const std::atomic<std::uint64_t>& place, std::uint64_t tag) const;

    std::shared_ptr<std::vector<std::atomic<std::uint64_t>>> places_;
    std::vector<std::shared_ptr<char[]>> blocks_;  // Ascending.
    std::uint64_t first_block_ = 1;                // The number of blocks_.front().
  };
  // Never null.
  [[nodiscard]] std::shared_ptr<const Contents> Look() const;

  void Insert(RevisionId id, std::string_view row);

 private:
  void BeginBlock() ABSL_EXCLUSIVE_LOCKS_REQUIRED(inserting_);

  const std::size_t block_bytes_;
  const std::size_t max_blocks_;
  const std::size_t max_places_;

  absl::Mutex inserting_ ABSL_ACQUIRED_BEFORE(mu_);
  std::shared_ptr<const Contents> newest_ ABSL_GUARDED_BY(inserting_);  // `contents_`, without a second lock.
  std::size_t used_ ABSL_GUARDED_BY(inserting_) = 0;                    // Bytes of the newest block.

  mutable absl::Mutex mu_;
  std::shared_ptr<const Contents> contents_ ABSL_GUARDED_BY(mu_);  // Changed with inserting_ held.
};

}  // namespace cairn::kv
