#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace cairn::kv {

// Sizes of one store. The defaults suit a machine with two cores and a few GiB of memory.
struct StoreOptions {
  std::size_t block_cache_bytes = 64 << 20;  // RocksDB's cache of blocks, shared by all families.
  std::size_t memtable_bytes = 32 << 20;     // Of the revisions; the other families take a fraction of it.
  std::size_t key_index_bytes = 48 << 20;    // The key index in memory is frozen at this size ...
  std::size_t key_index_tail_bytes = 128
                                     << 20;   // ... or when its records sum up to this: a restart reads them.
  std::size_t key_index_frozen_max = 2;       // Frozen tables that wait; then the applier waits too.
  std::size_t record_cache_bytes = 48 << 20;  // Of records in memory, beside those caches.
  std::size_t ingest_bytes = 64 << 10;        // A bulk write goes past the memtables from this size on.
  std::size_t answer_journal_bytes = 128 << 10;  // Of sessions' answers, before they are settled.
  int background_jobs = 2;  // Flushes and compactions at the same time. 0: no compactions.

  std::int64_t count_span_keys = 128;       // Keys between two boundaries of a rank table. At least 1.
  std::size_t count_cache_bytes = 8 << 20;  // Rank tables of recently counted ranges.
  std::size_t count_log_bytes = 4 << 20;    // Recent creations and deletions, which correct those tables.

  std::size_t compaction_step = 2048;                      // Records of history looked at between two pauses.
  std::size_t compaction_step_bytes = 4 << 20;             // A step ends here too.
  std::size_t compaction_window = std::size_t{256} << 10;  // Records between two marks of progress.
  std::size_t compaction_run = std::size_t{64}
                               << 10;  // Dead neighbours from which on one range deletion pays.
  std::chrono::milliseconds compaction_pause{2};

  std::uint64_t receive_reserve_bytes =
      128 << 20;  // A snapshot is refused unless so much stays free beside it: two segments of the log.
  std::size_t sort_bytes = 256 << 20;  // Of all streamed reads that sort, together.
  // So much stays free beside what a read sorts in a file. More than what makes a disk low: no read stops
  // writes.
  std::uint64_t scratch_reserve_bytes = 512 << 20;

  // Told of every read that meets damage, with file and offset. Any thread; must not block. Empty: nobody.
  std::function<void(const absl::Status& damage)> on_damage = {};
  // Gets RocksDB's warnings and errors, a line each. Any thread; must not block. Empty: nobody.
  std::function<void(std::string_view remark)> on_remark = {};

  std::size_t pin_bytes =
      16 << 10;  // Values from this size on are referenced in answers, smaller ones copied.
};

}  // namespace cairn::kv
