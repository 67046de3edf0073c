#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/index/key_index.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// Incrementally removes the history below the compact revision from `revisions`, `index` and `versions`.
//
// It scans `revisions` from the previous compact revision to the new one, inclusive. The version that a
// change replaced is dead, and so is a tombstone below the new compact revision. Changes *at* that revision
// stay visible to watchers until the next compaction.
//
// The scan is divided into windows. Index rows are deleted at each step, records at the end of the window
// together with the progress row, so an interrupted window is simply rescanned. This also confines record
// deletions, which are expensive (ADR 20), to few flushes. A long run of dead records is one range deletion.
//
// Runs on the worker thread, except for done() and lagging().
class Compactor {
 public:
  // `compacted` is the published compact revision. All arguments must outlive the compactor.
  Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
            const std::atomic<std::int64_t>& compacted)
      : kv_(kv), index_(index), options_(options), compacted_(compacted) {}

  // Runs one step; returns false if no work is left. Does nothing until the watermark reaches the target.
  absl::StatusOr<bool> Step();

  // The revision up to which history has been removed. Thread-safe.
  [[nodiscard]] Revision done() const { return Revision{done_.load()}; }

  // Whether the compact revision advanced again before the scan reached its target. Thread-safe.
  [[nodiscard]] bool lagging() const;

  // Loads the persisted progress. Must be called first.
  absl::Status Load();

 private:
  struct WindowRecord {
    RevisionId id;
    bool dead;
  };

  absl::StatusOr<bool> ScanRecords();
  absl::Status VisitRecord(RevisionId id, const schema::Change& change, WriteBatch& batch);
  [[nodiscard]] bool IsDue(RevisionId id, RevisionId replaced) const;
  // A replaced version has a row in `versions`; a tombstone may also be in `index`.
  enum class Dead : std::uint8_t { kReplaced, kDeletion };
  absl::Status DropIndexRow(std::string_view key, RevisionId id, Dead dead, WriteBatch& batch) const;
  void MarkDead(RevisionId id);
  absl::Status EndWindow(RevisionId next, bool finished);

  OrderedKv& kv_;
  const KeyIndex& index_;
  const StoreOptions& options_;
  const std::atomic<std::int64_t>& compacted_;
  std::atomic<std::int64_t> done_{kNeverCompacted.value()};
  std::atomic<std::int64_t> target_{kNeverCompacted.value()};  // Target of the latest scan.
  std::optional<schema::Compaction> progress_;  // Nullopt when idle. `next` advances once per window.
  RevisionId next_{};                           // Scan position within the window.
  std::vector<WindowRecord> window_;            // Records of the window so far, ascending.
  std::vector<RevisionId> dead_before_;         // Dead records that precede the window.
  std::string stamps_from_;                     // The stamp rows below this key are deleted.
};

}  // namespace cairn::kv
