#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <deque>
#include <functional>
#include <memory>

#include "kv/feature/recovery/archive/format.h"
#include "kv/model/stamp.h"
#include "kv/store/observer.h"
#include "kv/store/ordered_kv.h"

namespace cairn::kv::recovery::archive {

using Records = std::deque<pb::Record>;

// Supplies a member's changes to the archive. Changes of keys come from the store's history, or from a
// snapshot taken before a compaction. Changes of rows come from a journal in memory. Every member keeps both,
// because it may be the next leader. Thread-safe.
class ChangeSource final : public StoreObserver {
 public:
  struct Options {
    std::size_t journal_bytes = 16 << 20;
    std::size_t snapshots = 4096;
    std::function<WallTime()> now = WallTimeNow;
    std::function<std::int64_t()> monotonic_ms = [] {
      return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    };
    std::function<bool()> clock_is_disputed = [] { return false; };  // Whether `now` may be wrong.
  };

  // The store's present state, and the changes of rows that lead to it.
  struct Cut {
    pb::Position position;  // Without a segment.
    Records rows;
  };

  explicit ChangeSource(Options options) : options_(std::move(options)) {}

  [[nodiscard]] WallTime now() const { return options_.now(); }
  [[nodiscard]] std::int64_t monotonic_ms() const { return options_.monotonic_ms(); }
  [[nodiscard]] bool clock_is_disputed() const { return options_.clock_is_disputed(); }
  absl::StatusOr<pb::Position> Position();
  // With `all_rows`, or if the journal does not reach back to `after`, the rows end with a full copy.
  absl::StatusOr<Cut> CutAfter(const pb::Position& after, bool all_rows);

  // Reads about `bytes` of changes from `next` on, and advances it. OutOfRange: they are no longer there.
  absl::StatusOr<Records> ReadChanges(RevisionId& next, Revision through, std::size_t bytes);
  // OutOfRange as above.
  absl::StatusOr<pb::Fingerprint> Fingerprint(Revision revision);

  // Snapshots keep compacted history on disk, so they are held only until it is archived, or for a time.
  [[nodiscard]] bool holds_snapshots() const;
  void ReleaseThrough(const pb::Position& archived);
  void ReleaseOlderThan(std::chrono::steady_clock::duration age);
  void AwaitRelease(absl::Duration timeout);

  void OnGeneration(const std::shared_ptr<Generation>& generation) override;
  void OnLease(const Writer& writer, LeaseId id, std::int64_t ttl_seconds) override;
  void OnAuth(const Writer& writer, const auth::State& after) override;
  void OnQuota(const Writer& writer, std::string_view prefix, const PrefixQuota* after) override;
  void OnClusterVersion(const Writer& writer, ClusterVersion version) override;
  void BeforeRemoval(OrderedKv& kv, Revision target) override;

 private:
  // Has all changes from `first` to `last`.
  struct Snapshot {
    std::shared_ptr<Generation> generation;
    std::unique_ptr<KvSnapshot> rows;
    Revision first;
    Revision last;
    std::chrono::steady_clock::time_point taken;
  };

  std::shared_ptr<const Snapshot> TakeSnapshot(Revision last) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::StatusOr<std::shared_ptr<const Snapshot>> SnapshotWith(Revision revision);
  absl::StatusOr<pb::Position> PositionIn(const Snapshot& snapshot) const;
  bool CopyJournal(std::uint64_t after, Cut& cut);  // False if the start is missing.
  void AddToJournal(const Writer& writer, pb::Record record);
  void DropOldestRow() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Options options_;
  mutable absl::Mutex mu_;
  std::weak_ptr<Generation> generation_ ABSL_GUARDED_BY(mu_);
  Revision intact_from_ ABSL_GUARDED_BY(mu_);  // The store has all changes from this revision on.
  std::deque<std::shared_ptr<const Snapshot>> snapshots_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  Records journal_ ABSL_GUARDED_BY(mu_);
  std::size_t journal_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t journal_after_ ABSL_GUARDED_BY(mu_) = 0;  // The journal covers all entries above this index.
};

}  // namespace cairn::kv::recovery::archive
