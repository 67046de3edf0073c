#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/index/key_table.h"

namespace cairn::kv {

// The in-memory index of versions above the watermark: one active table, and frozen tables that await their
// write-behind. The applier inserts and freezes, the worker drops written tables, and any thread may read.
//
// The caller bounds its size: it freezes a full table between batches and waits if too many are frozen.
class KeyIndex {
 public:
  // An immutable list that keeps the tables alive for a reader.
  struct Tables {
    std::vector<std::shared_ptr<const KeyTable>> unwritten;  // Newest first.
    // Caches the newest on-disk version of frequently written keys. May be null.
    std::shared_ptr<const KeyTable> hot_keys;
  };

  struct Frozen {
    std::shared_ptr<const KeyTable> table;
    // All versions up to this revision are in this table, an older one or on disk. The table may also hold
    // part of the next revision.
    Revision last;
  };

  explicit KeyIndex(std::size_t table_bytes);  // The size at which the caller freezes a table.

  // The tables that cover all versions above the current watermark.
  [[nodiscard]] std::shared_ptr<const Tables> tables() const;

  // Whether all versions are in the on-disk index.
  [[nodiscard]] bool Empty() const;

  // The applier only.
  void Insert(std::string_view key, const VersionInfo& info,
              const std::optional<VersionInfo>& replaced = {}) {
    active_->Insert(key, info, replaced);
  }
  [[nodiscard]] std::size_t active_bytes() const { return active_->bytes(); }
  [[nodiscard]] bool active_empty() const { return active_->size() == 0; }
  // REQUIRES: `last` is complete; nothing above the revision after it has been inserted.
  void Freeze(Revision last);
  // Blocks until at most `max` tables are frozen or the write-behind has failed.
  void WaitForCapacity(std::size_t max) const;
  // Records that the write-behind has failed permanently. Any thread.
  void MarkWriteFailed();

  // The worker only.
  [[nodiscard]] std::optional<Frozen> OldestFrozen() const;
  // `hot_keys` is null or has the newest versions of some of the dropped table's keys.
  void DropOldestFrozen(std::shared_ptr<const KeyTable> hot_keys);

 private:
  const std::size_t table_bytes_;
  mutable absl::Mutex mu_;
  std::shared_ptr<KeyTable> active_;  // The applier replaces it under `mu_` and reads it without.
  std::vector<Frozen> frozen_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  std::shared_ptr<const KeyTable> hot_keys_ ABSL_GUARDED_BY(mu_);
  bool write_failed_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<const Tables> tables_ ABSL_GUARDED_BY(mu_);

  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
};

}  // namespace cairn::kv
