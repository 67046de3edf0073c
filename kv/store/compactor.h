#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/index/key_index.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// Removes history below the compacted revision, step by step, from `revisions` and `index`.
//
// It walks `revisions` from the mark it has reached to the next one, both included. Every change names the
// version it replaced: that one is dead, and so is a deletion older than the new mark. All changes *at* the
// mark are still shown to a watcher, and go with the next compaction. The walk is cut into windows; the index
// rows of a step go at once, the records of a window at its end, together with the progress, so that an
// interrupted window is simply walked again. It also makes few flushes have deletions of records, which are
// dear (ADR 20). Long runs of dead neighbours cost one range deletion.
//
// One thread, the worker's, except for done() and overtaken().
class Compactor {
 public:
  // `compacted` is the published compact revision. All arguments must outlive the compactor.
  Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
            const std::atomic<std::int64_t>& compacted)
      : kv_(kv), index_(index), options_(options), compacted_(compacted) {}

  // One step; false when there is nothing left to do. Does nothing while the index family has not caught up
  // with the mark.
  absl::StatusOr<bool> Step();

  // History is removed up to here. Thread-safe.
  [[nodiscard]] Revision done() const { return Revision{done_.load()}; }

  // The mark has moved on before the walk came to it: history may be made faster than it goes. Thread-safe.
  [[nodiscard]] bool overtaken() const;

  // Reads how far an earlier life came. Before any other call.
  absl::Status Load();

 private:
  struct Seen {
    RevisionId id;
    bool dead;
  };

  absl::StatusOr<bool> Walk();
  absl::Status Look(RevisionId id, const schema::Change& change, WriteBatch& batch);
  [[nodiscard]] bool IsDue(RevisionId id, RevisionId replaced) const;
  // A version that was replaced has a row among the older ones; a deletion may be the newest of its key.
  enum class Dead : std::uint8_t { kReplaced, kDeletion };
  absl::Status DropIndexRow(std::string_view key, RevisionId id, Dead dead, WriteBatch& batch) const;
  void MarkDead(RevisionId id);
  absl::Status EndWindow(RevisionId next, bool finished);

  OrderedKv& kv_;
  const KeyIndex& index_;
  const StoreOptions& options_;
  const std::atomic<std::int64_t>& compacted_;
  std::atomic<std::int64_t> done_{kNeverCompacted.value()};
  std::atomic<std::int64_t> target_{kNeverCompacted.value()};  // Of the last walk that began.
  std::optional<schema::Compaction> progress_;  // Nothing: idle. `next` moves with the windows.
  RevisionId next_{};                           // Within the window.
  std::vector<Seen> window_;                    // Records of the window so far, ascending.
  std::vector<RevisionId> dead_before_;         // Older ones that they have replaced.
};

}  // namespace cairn::kv
