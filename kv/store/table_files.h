#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/ordered_kv.h"

namespace cairn::kv {

inline constexpr int kLastLevel = 6;
inline constexpr std::size_t kRowOverheadBytes = 8;  // What the engine adds to a key.

struct TableFile {
  std::string name;
  std::string first_key;
  std::string last_key;
  int level = 0;
  bool being_compacted = false;
  bool in_checkpoint = false;   // Removing the table frees nothing yet.
  std::uint64_t bytes = 0;      // On disk.
  std::uint64_t row_bytes = 0;  // Keys, values and overhead, before compression.
  std::uint64_t rows = 0;       // With the tombstones.
  std::uint64_t tombstones = 0;
};

// Direct control of an engine's immutable tables, to remove rows without a tombstone for each.
//
// Such a removal ignores snapshots and is durable at once. So the caller first flushes the writes that made
// the rows dead, and waits for the snapshots that may read them. Not thread-safe.
class TableFiles {
 public:
  // Whether to drop the row. It may also set `skip_to`, to drop all rows and tombstones below that key
  // unread. Called on any thread.
  using Filter = std::function<bool(std::string_view key, std::string_view value, std::string& skip_to)>;

  virtual ~TableFiles() = default;

  // Ordered by first key.
  virtual absl::StatusOr<std::vector<TableFile>> List(Family family) = 0;
  // About how much disk space the rows in [from, to) take.
  [[nodiscard]] virtual std::uint64_t BytesBetween(Family family, std::string_view from,
                                                   std::string_view to) = 0;

  // The disk space that a rewrite may take.
  [[nodiscard]] virtual std::uint64_t spare_bytes() const { return UINT64_MAX; }

  // A number that grows with each write, and whether a snapshot exists that sees no later write.
  [[nodiscard]] virtual std::uint64_t last_write() const = 0;
  [[nodiscard]] virtual bool HasSnapshotUpTo(std::uint64_t write) const = 0;

  // Removes the tables within the keys of `table`, except those in level 0 or being compacted.
  virtual absl::Status Unlink(Family family, const TableFile& table) = 0;
  // Applies to each rewrite that starts from now on, the engine's own too. May be empty.
  virtual void SetFilter(Family family, Filter filter) = 0;
  // Merges the tables, and those below that overlap them, into `level`. Returns the names of the new tables.
  // Aborted: the engine has taken one of them. ResourceExhausted: the disk is full. After any other error,
  // reopen the store.
  virtual absl::StatusOr<std::vector<std::string>> Rewrite(Family family,
                                                           const std::vector<std::string>& names,
                                                           int level) = 0;

  // A table that is replaced while a read uses it stays on disk until the engine's next flush or merge, and a
  // store that waits for space has neither. So the caller removes the leftovers whenever the first function
  // returns true, which it does once after the tables have stopped changing. It never waits; any thread.
  [[nodiscard]] virtual bool TakeLeftoverNotice() { return false; }
  virtual absl::Status RemoveLeftovers() { return absl::OkStatus(); }
};

}  // namespace cairn::kv
