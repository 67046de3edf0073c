#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace cairn::kv {

class StoreObserver;

// What a member has to spare. The less it is, the fewer dead bytes may stay.
struct Room {
  std::uint64_t bytes = UINT64_MAX;  // What the quota and the disk would leave free without any dead bytes.
  bool disk_is_low = false;
  // What the applier must leave on the disk. It waits while less is free.
  enum class Kept : std::uint8_t { kNothing, kFloor, kFloorAndTable };
  Kept kept = Kept::kNothing;
};

// Store configuration. The defaults suit a machine with two cores and a few GiB of memory.
struct StoreOptions {
  std::size_t block_cache_bytes = 64 << 20;      // Shared by all column families.
  std::size_t memtable_bytes = 32 << 20;         // For `revisions`; other column families get a fraction.
  std::size_t key_index_bytes = 48 << 20;        // The active key table is frozen at this size,
  std::size_t key_index_tail_bytes = 128 << 20;  // or at this size of its records, which a restart reads.
  std::uint64_t flush_permille = 1000;   // The memtable and the key table are written at this share of those.
  std::size_t key_index_frozen_max = 2;  // With more frozen tables, the applier blocks.
  std::size_t record_cache_bytes = 48 << 20;  // In addition to the block cache.
  std::size_t ingest_bytes = 64 << 10;        // Minimum size of a bulk write that bypasses the memtables.
  std::size_t response_journal_bytes = 128 << 10;  // The session journal is drained above this size.
  // One flush and two compactions, so that a long one does not block the other families. 0 disables
  // compactions.
  int background_jobs = 3;

  std::int64_t count_span_keys = 128;       // Keys between two boundaries of a rank table. At least 1.
  std::size_t count_cache_bytes = 8 << 20;  // Rank tables of recently counted ranges.
  std::size_t count_log_bytes = 4 << 20;    // Recent creations and deletions, which correct those tables.

  std::size_t compaction_step = 2048;            // Rows written between pauses.
  std::uint64_t reclaim_bytes = 512 << 10;       // Less is not worth a flush and a rewrite.
  std::uint64_t always_scanned_bytes = 4 << 20;  // A smaller index is scanned after each compaction.
  std::uint64_t merge_bytes = 128 << 20;  // About the most that one merge reads, and so needs on the disk.
  std::chrono::milliseconds compaction_pause{2};

  std::size_t sort_bytes = 256 << 20;  // Total memory of all sorting streamed reads.
  // Disk space that temporary files must leave free. Above the low-disk threshold, so that reads cannot stop
  // writes.
  std::uint64_t scratch_reserve_bytes = 512 << 20;

  // Optional. Called with file and offset whenever a read finds damage. Any thread; must not block.
  std::function<void(const absl::Status& damage)> on_damage = {};
  // Optional. Called when the transfer of a snapshot begins; FailedPrecondition if it does not fit. Likewise.
  std::function<void(const absl::Status& begun)> on_snapshot_offered = {};
  // Optional. Called with each RocksDB warning or error. Any thread; must not block.
  std::function<void(std::string_view warning)> on_warning = {};
  StoreObserver* observer = nullptr;  // Optional. Must outlive the store.

  std::size_t pin_bytes = 16 << 10;  // Responses reference values from this size and copy smaller ones.
};

}  // namespace cairn::kv
