#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// The ordered-KV port under the store: several named families of ordered byte strings, written in atomic
// batches, without a log of its own (the Raft log is the log), made durable as a whole by FlushAll(). Two
// implementations: RocksDB (kv/store/rocksdb/rocks_kv.h) and a deterministic in-memory one
// (tests/kv/store/memory/memory_kv.h); a model test holds them equal.
namespace cairn::kv {

enum class Family : std::uint8_t { kRevisions, kIndex, kLease, kAuth, kSession, kMeta, kVersions };
inline constexpr std::size_t kFamilies = 7;

class WriteBatch {
 public:
  virtual ~WriteBatch() = default;
  virtual void Put(Family family, std::string_view key, std::string_view value) = 0;
  virtual void Delete(Family family, std::string_view key) = 0;
  // Of [from, to). Get() no longer finds these rows, but cursors may meet any of them for a long time.
  virtual void DeleteRange(Family family, std::string_view from, std::string_view to) = 0;
  virtual void Clear() = 0;
  [[nodiscard]] virtual std::size_t bytes() const = 0;
};

// Rows in order, however many, that are written as one. Other writers wait for about a sync, not for each
// row. Dropped without Finish(), or after an error of Put(), it has changed nothing.
class BulkWrite {
 public:
  virtual ~BulkWrite() = default;
  // REQUIRES: `key` is above those that were put for its family.
  virtual absl::Status Put(Family family, std::string_view key, std::string_view value) = 0;
  // As OrderedKv::Write(). A crash that keeps these rows keeps all that was written before this call; what
  // was written beside it may be lost. After an error the store may have all rows or none when it is opened
  // again.
  virtual absl::Status Finish() = 0;
};

// Walks one family within bounds, in byte order. After each move check Valid(); when it turns false,
// status().
class Cursor {
 public:
  virtual ~Cursor() = default;
  virtual void Seek(std::string_view key) = 0;         // First key >= `key`.
  virtual void SeekForPrev(std::string_view key) = 0;  // Last key <= `key`.
  virtual void Next() = 0;
  virtual void Prev() = 0;
  [[nodiscard]] virtual bool Valid() const = 0;
  [[nodiscard]] virtual std::string_view key() const = 0;    // Until the next move.
  [[nodiscard]] virtual std::string_view value() const = 0;  // Until the next move.
  [[nodiscard]] virtual absl::Status status() const = 0;
};

// An unchanging view. Must not outlive the OrderedKv. Thread-safe for reading.
class KvSnapshot {
 public:
  virtual ~KvSnapshot() = default;
};

// A value that stays where the store has it until released.
class PinnedValue {
 public:
  virtual ~PinnedValue() = default;
  [[nodiscard]] virtual std::string_view bytes() const = 0;
};

// Whether what is read stays in the cache: not where it would only push out what others need.
enum class CacheUse : std::uint8_t { kFill, kPassBy };

struct CursorBounds {
  std::string lower;                 // Inclusive.
  std::optional<std::string> upper;  // Exclusive; nothing: to the family's end.
  CacheUse cache = CacheUse::kFill;
};

class OrderedKv {
 public:
  virtual ~OrderedKv() = default;

  virtual std::unique_ptr<WriteBatch> NewBatch() = 0;
  // Atomic and at once visible; durable after the next FlushAll(). Thread-safe; batches that touch the same
  // keys come from one thread at a time.
  virtual absl::Status Write(WriteBatch& batch) = 0;
  // REQUIRES: while it lives there is no other, and nobody else writes to the families that it has rows for.
  virtual std::unique_ptr<BulkWrite> NewBulkWrite() = 0;

  // `snapshot` null: the state now. nullptr if there is no such key.
  virtual absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family family, std::string_view key,
                                                           const KvSnapshot* snapshot = nullptr) = 0;
  // The values of `keys`, which strictly ascend, in their order; null where there is none, or where those
  // before it came to 256 KiB: ask for it alone. Cheaper than as many times Get().
  virtual absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> GetAll(
      Family family, std::span<const std::string> keys, const KvSnapshot* snapshot = nullptr,
      CacheUse cache = CacheUse::kFill) = 0;
  virtual std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds,
                                            const KvSnapshot* snapshot = nullptr) = 0;
  virtual std::unique_ptr<KvSnapshot> NewSnapshot() = 0;
  // The same of what is in memory: a read through it ends with errors::TooMuchForNow() instead of waiting for
  // the disk.
  virtual std::unique_ptr<KvSnapshot> NewSnapshotInMemory() { return NewSnapshot(); }

  // Makes all families durable as of one point between two writes. The only flush there is.
  virtual absl::Status FlushAll() = 0;
  // A consistent copy of the state in a new directory (files are linked where possible). Flushes first.
  virtual absl::Status Checkpoint(const std::string& directory) = 0;

  // Rewrites what is on disk, so that nothing deleted takes room there. Takes as long as that takes, beside
  // reads and writes; ends early, and that is no error, when `cancelled` is set.
  virtual absl::Status CompactAll(std::atomic<bool>& cancelled) = 0;

  // What is on disk now, as paths of files that do not change until they go. Empty where nothing is.
  [[nodiscard]] virtual std::vector<std::string> Tables() const = 0;
  // Reads one of Tables() from end to end and compares its checksums: data loss names file and offset. OK if
  // it has gone meanwhile. Thread-safe.
  virtual absl::Status CheckTable(const std::string& path) = 0;

  // Written since the last FlushAll() began. Cheap.
  [[nodiscard]] virtual std::uint64_t unflushed_bytes() const = 0;
  // Its own work in the background is so far behind that writes will soon have to wait for it. Never waits.
  [[nodiscard]] virtual bool upkeep_lags() const { return false; }
  [[nodiscard]] virtual std::uint64_t bytes_on_disk() const = 0;
};

}  // namespace cairn::kv
