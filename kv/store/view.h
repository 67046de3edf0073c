#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/model/revision.h"
#include "kv/store/generation.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// A record pinned in the engine, the open batch or the record cache. Must not outlive its view.
class FoundRecord {
 public:
  // REQUIRES: `pinned` holds a decodable change.
  FoundRecord(std::unique_ptr<PinnedValue> pinned, schema::Change change)
      : pinned_(std::move(pinned)), change_(change) {}
  // For a record that the view keeps alive.
  explicit FoundRecord(schema::Change change) : change_(change) {}
  FoundRecord(std::shared_ptr<const void> owner, schema::Change change)
      : owner_(std::move(owner)), change_(change) {}

  // Valid for this object's lifetime.
  [[nodiscard]] const schema::Change& change() const { return change_; }
  [[nodiscard]] std::string_view bytes() const { return change_.record; }
  // Returns the record with shared ownership, for a response that outlives this object. `generation` must be
  // the record's source.
  [[nodiscard]] Bytes Share(std::shared_ptr<Generation> generation) &&;

 private:
  std::unique_ptr<PinnedValue> pinned_;
  std::shared_ptr<const void> owner_;
  schema::Change change_;
};

// A consistent read view of one revision and its history. It takes, in order: the revision, the key tables,
// an engine snapshot and the compact revision. In any other order, a concurrent compaction or write-behind
// could remove data that it needs.
//
// Thread-safe for reading. Keeps its generation alive. Should be short-lived, because it stops RocksDB from
// dropping old versions.
class View {
 public:
  // With `in_memory`, reads fail with errors::WouldBlock() instead of waiting for the disk.
  static absl::StatusOr<View> Take(const std::shared_ptr<Generation>& generation, bool in_memory = false);

  // The applier's view: the latest state plus the open batch (`pending`, ascending; must outlive the view).
  // It needs no snapshot, because only the applier changes the state and background work removes nothing
  // newer than the compact revision. Its current() and compacted() are meaningless; use the writer's.
  static View ForWriter(std::shared_ptr<Generation> generation, const std::vector<Event>& pending);

  [[nodiscard]] Revision current() const { return current_; }
  [[nodiscard]] Revision compacted() const { return compacted_; }
  [[nodiscard]] const std::shared_ptr<Generation>& generation() const { return generation_; }
  [[nodiscard]] const std::shared_ptr<const KeyIndex::Tables>& tables() const { return tables_; }
  [[nodiscard]] const KvSnapshot* snapshot() const { return snapshot_.get(); }
  // An idle view may unpin the record cache, and must pin it again before the next read. REQUIRES: no
  // FoundRecord of this view exists.
  void UnpinRecordCache() { records_ = nullptr; }
  void PinRecordCache() { records_ = generation_->records().Pin(); }
  [[nodiscard]] OrderedKv& kv() const { return generation_->kv(); }

  // Returns the newest version of `key` at or below `at`, or nullopt if the key did not exist then.
  [[nodiscard]] absl::StatusOr<std::optional<VersionInfo>> Lookup(std::string_view key, RevisionId at) const;
  // The same, but a deletion counts as a version.
  [[nodiscard]] absl::StatusOr<std::optional<VersionInfo>> LastChange(std::string_view key,
                                                                      RevisionId at) const;

  // Speeds up the next lookups and inserts of a few dozen keys. Errors are left for Lookup() to report. Not
  // thread-safe.
  void PrefetchKeys(std::vector<std::string_view> keys);

  // Returns the record of change `id`, or nullopt if it is not stored.
  [[nodiscard]] absl::StatusOr<std::optional<FoundRecord>> Record(RevisionId id) const;
  // Returns the record of an index entry, or DataLoss if it is missing.
  [[nodiscard]] absl::StatusOr<FoundRecord> RecordOf(const VersionInfo& info) const;
  // A batched RecordOf(). It may skip records after large ones; read those individually.
  [[nodiscard]] absl::StatusOr<std::vector<std::optional<FoundRecord>>> RecordsOf(
      std::span<const VersionInfo> infos) const;

 private:
  View(std::shared_ptr<Generation> generation, Revision current)
      : generation_(std::move(generation)), tables_(generation_->index().tables()), current_(current) {}

  [[nodiscard]] absl::StatusOr<std::optional<VersionInfo>> LookupInFamily(std::string_view key,
                                                                          RevisionId at) const;
  [[nodiscard]] absl::StatusOr<std::optional<VersionInfo>> Latest(std::string_view key) const;

  // Rows of `index` that were read after taking the tables, so any later change to them is in `tables_`.
  struct PrefetchedRows {
    std::vector<std::string> rows;                   // Ascending.
    std::vector<std::optional<VersionInfo>> latest;  // Parallel to `rows`.
  };
  [[nodiscard]] absl::StatusOr<PrefetchedRows> PrefetchRows(std::span<const std::string_view> keys) const;

  // Declared in acquisition order, so that they are released in reverse.
  std::shared_ptr<Generation> generation_;
  std::shared_ptr<const KeyIndex::Tables> tables_;
  std::unique_ptr<KvSnapshot> snapshot_;  // Null in the writer's view.
  std::shared_ptr<const RecordCache::Contents>
      records_;  // Null in the writer's view, which is long-lived and would pin old blocks.
  Revision current_;
  Revision compacted_ = kNeverCompacted;
  const std::vector<Event>* pending_ = nullptr;
  PrefetchedRows prefetched_;
};

}  // namespace cairn::kv
