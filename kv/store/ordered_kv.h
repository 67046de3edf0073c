#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// The storage engine interface: column families of ordered byte strings, written in atomic batches. It has no
// write-ahead log, since the Raft log serves as one; FlushAll() makes it durable. A model test compares the
// two implementations, kv/store/rocksdb/rocks_kv.h and tests/kv/store/memory/memory_kv.h.
namespace cairn::kv {

enum class Family : std::uint8_t { kRevisions, kIndex, kLease, kStamps, kSession, kMeta, kVersions };
inline constexpr std::size_t kFamilies = 7;

class WriteBatch {
 public:
  virtual ~WriteBatch() = default;
  virtual void Put(Family family, std::string_view key, std::string_view value) = 0;
  virtual void Delete(Family family, std::string_view key) = 0;
  virtual void Clear() = 0;
  [[nodiscard]] virtual std::size_t bytes() const = 0;
};

// An atomic write of any number of sorted rows. It blocks other writers for about one sync. It has no effect
// if it is destroyed without Finish() or if Put() fails.
class BulkWrite {
 public:
  virtual ~BulkWrite() = default;
  // REQUIRES: keys ascend strictly within each column family.
  virtual absl::Status Put(Family family, std::string_view key, std::string_view value) = 0;
  // Like OrderedKv::Write(). If these rows survive a crash, so do all writes before this call; concurrent
  // writes may be lost. After an error, the reopened store has all of the rows or none.
  virtual absl::Status Finish() = 0;
};

class TableFiles;

// Iterates over one column family in byte order. Check Valid() after each move, and status() once it is
// false. It may return records that an earlier release has deleted by range.
class Cursor {
 public:
  virtual ~Cursor() = default;
  virtual void Seek(std::string_view key) = 0;         // First key >= `key`.
  virtual void SeekForPrev(std::string_view key) = 0;  // Last key <= `key`.
  virtual void Next() = 0;
  virtual void Prev() = 0;
  [[nodiscard]] virtual bool Valid() const = 0;
  [[nodiscard]] virtual std::string_view key() const = 0;    // Valid until the next move.
  [[nodiscard]] virtual std::string_view value() const = 0;  // Valid until the next move.
  [[nodiscard]] virtual absl::Status status() const = 0;
  // How many tombstones of `index` its forward moves have stepped over.
  [[nodiscard]] virtual std::uint64_t skipped_tombstones() const { return 0; }
};

// Fewer rows of deleted keys than this do not slow a read down.
inline constexpr std::uint64_t kManyDeadRows = 64;

// An unchanging view. Must not outlive the OrderedKv. Thread-safe for reading.
class KvSnapshot {
 public:
  virtual ~KvSnapshot() = default;
};

// A value pinned in the engine's memory until this object is destroyed.
class PinnedValue {
 public:
  virtual ~PinnedValue() = default;
  [[nodiscard]] virtual std::string_view bytes() const = 0;
};

// Whether a read fills the block cache. One-off scans bypass it to avoid evicting useful blocks.
enum class CacheUse : std::uint8_t { kFill, kBypass };

struct CursorBounds {
  std::string lower;                 // Inclusive.
  std::optional<std::string> upper;  // Exclusive; nullopt if unbounded.
  CacheUse cache = CacheUse::kFill;
};

class OrderedKv {
 public:
  virtual ~OrderedKv() = default;

  virtual std::unique_ptr<WriteBatch> NewBatch() = 0;
  // Atomic and immediately visible; durable after the next FlushAll(). Thread-safe, but concurrent batches
  // must not touch the same keys.
  virtual absl::Status Write(WriteBatch& batch) = 0;
  // REQUIRES: while it exists, there is no other bulk write and no other write to its column families.
  virtual std::unique_ptr<BulkWrite> NewBulkWrite() = 0;
  virtual TableFiles& files() = 0;

  // Returns null if the key is missing. A null `snapshot` reads the latest state.
  virtual absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family family, std::string_view key,
                                                           const KvSnapshot* snapshot = nullptr) = 0;
  // A batched Get(). A result is null if the key is missing or if earlier values reached 256 KiB; use Get()
  // to tell which. REQUIRES: `keys` ascend strictly.
  virtual absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> MultiGet(
      Family family, std::span<const std::string> keys, const KvSnapshot* snapshot = nullptr,
      CacheUse cache = CacheUse::kFill) = 0;
  virtual std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds,
                                            const KvSnapshot* snapshot = nullptr) = 0;
  // A seek to `bounds.lower` that may stop early in a run of tombstones. No row in `bounds` is below the
  // result, which equals `bounds.lower` only if that row exists. Nullopt only if `bounds` has no row.
  virtual absl::StatusOr<std::optional<std::string>> PartialSeek(Family family, const CursorBounds& bounds) {
    const std::unique_ptr<Cursor> cursor = NewCursor(family, bounds);
    cursor->Seek(bounds.lower);
    if (cursor->Valid()) return std::string(cursor->key());
    if (absl::Status status = cursor->status(); !status.ok()) return status;
    return std::nullopt;
  }
  virtual std::unique_ptr<KvSnapshot> NewSnapshot() = 0;
  // Reads through this snapshot fail with errors::WouldBlock() instead of waiting for the disk.
  virtual std::unique_ptr<KvSnapshot> NewSnapshotInMemory() { return NewSnapshot(); }

  // Makes all column families durable as of one point between two writes. There is no partial flush.
  virtual absl::Status FlushAll() = 0;
  // A consistent copy of the state in a new directory (files are linked where possible). Flushes first.
  virtual absl::Status Checkpoint(const std::string& directory) = 0;

  // Merges all tables into the last level, which drops deleted rows, concurrently with reads and writes.
  // Returns OK early if `cancelled` is set.
  virtual absl::Status CompactAll(std::atomic<bool>& cancelled) = 0;

  // The paths of the live table files, which are immutable.
  [[nodiscard]] virtual std::vector<std::string> Tables() const = 0;
  // Verifies all checksums of one of Tables(). DataLoss names the file and offset. OK if the table was
  // removed meanwhile. Thread-safe.
  virtual absl::Status CheckTable(const std::string& path) = 0;

  // Bytes written since the last FlushAll() began. Cheap.
  [[nodiscard]] virtual std::uint64_t unflushed_bytes() const = 0;
  // Whether the engine's compactions are so far behind that writes will soon stall. Never blocks.
  [[nodiscard]] virtual bool has_compaction_backlog() const { return false; }
  [[nodiscard]] virtual std::uint64_t bytes_on_disk() const = 0;
  [[nodiscard]] virtual std::uint64_t bytes_of(Family /*family*/) const { return bytes_on_disk(); }
  // How often FlushAll() has succeeded. Cheap.
  [[nodiscard]] virtual std::uint64_t flushes() const { return 0; }
  // On disk and in memtables.
  [[nodiscard]] virtual std::uint64_t total_bytes() const { return bytes_on_disk() + unflushed_bytes(); }
};

}  // namespace cairn::kv
