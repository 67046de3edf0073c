#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/range.h"
#include "kv/model/revision.h"

namespace cairn::kv {

// The keys that changed in one scanned part of the history, in key order and without their values. Immutable.
class ScannedKeys {
 public:
  // Collects the changes of a scan, in revision order.
  class Builder {
   public:
    void Add(RevisionId id, std::string_view key);
    [[nodiscard]] std::size_t size() const { return changes_.size(); }
    // REQUIRES: every change from `begin` up to `end` was added.
    [[nodiscard]] ScannedKeys Finish(RevisionId begin, RevisionId end) &&;

   private:
    friend class ScannedKeys;
    struct Change {
      RevisionId id;
      std::uint32_t key_offset = 0;
      std::uint32_t key_size = 0;
    };

    std::string keys_;
    std::vector<Change> changes_;
  };

  [[nodiscard]] RevisionId begin() const { return begin_; }
  [[nodiscard]] RevisionId end() const { return end_; }  // Exclusive.
  [[nodiscard]] std::size_t size() const { return changes_.size(); }
  [[nodiscard]] std::size_t bytes() const;

  // The changes in `range` from `from` on, oldest first.
  [[nodiscard]] std::vector<RevisionId> Find(const KeyRange& range, RevisionId from) const;

 private:
  RevisionId begin_;
  RevisionId end_;
  std::string keys_;  // Each once.
  std::vector<Builder::Change> changes_;
};

// Lets lagging watches share their scans of one generation's history. After a crash, all watches of a member
// resume at once, and most of them are quiet: each would read every record of all other keys.
//
// It keeps the most recent scans. Watches take turns, so they stay close together also in a history that
// does not fit: the first one pays for the scan, and those behind it catch up. Thread-safe.
class HistoryScans {
 public:
  explicit HistoryScans(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] std::shared_ptr<const ScannedKeys> Containing(RevisionId id) const;  // Or null.
  void Add(ScannedKeys scanned);

 private:
  const std::size_t max_bytes_;
  mutable absl::Mutex mu_;
  // By their ends. The parts may overlap.
  std::map<RevisionId, std::shared_ptr<const ScannedKeys>> by_end_ ABSL_GUARDED_BY(mu_);
  std::list<RevisionId> by_age_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
