#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/model/member.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/generation.h"
#include "kv/store/options.h"
#include "kv/store/reader.h"
#include "kv/store/worker.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

class StoreReader;

enum class Freeze : std::uint8_t { kIfFull, kAlways };

// What rewriting one table can take on the disk.
inline std::uint64_t LargeTableBytes(const StoreOptions& options) {
  return std::max<std::uint64_t>(options.memtable_bytes, options.merge_bytes / 4);
}

// What the applier leaves above the floor for Room::Kept::kFloorAndTable.
std::uint64_t KeptForRewrites(const StoreOptions& options);

// Owns the current generation and schedules its background work. Thread-safe except for methods marked
// "Applier only". Must outlive all readers.
class Store {
 public:
  static absl::StatusOr<std::unique_ptr<Store>> Open(StoreDirectory& store_directory,
                                                     std::unique_ptr<Worker> worker,
                                                     const StoreOptions& options, const Members& bootstrap);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  [[nodiscard]] std::shared_ptr<Generation> generation() const;
  [[nodiscard]] Reader& reader();

  // Freezes the active key table and schedules its write-behind; blocks if too many tables are frozen. If
  // called during a request, versions above the published revision reach `index`, and the watermark stays
  // below them. Applier only. REQUIRES: all changes in the table are written.
  void FreezeIndex(Freeze when);
  // Call after the compact revision has advanced. Applier only.
  void StartCompaction();

  // Makes the published state durable, in the background.
  void StartFlush();
  [[nodiscard]] raft::EntryId flushed() const;

  // As KvDatabase::ReclaimSpace().
  void ReclaimSpace(Room room);
  // Blocks until the disk has what Room::kept says. After CancelWaiters() it fails instead, unless the
  // floor is still free. Applier only.
  absl::Status AwaitDiskSpace();
  // As KvDatabase::WhenCompacted().
  void WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done);
  // As KvDatabase::CancelWaiters().
  void CancelWaiters(const absl::Status& error);

  // As KvDatabase::Defragment().
  absl::Status Defragment();

  // The first error of the background work. It is fatal for the member.
  [[nodiscard]] absl::Status background_status() const;

  absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> OpenSnapshot();
  // Returns a checkpoint, for backups.
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage() {
    return store_directory_.MakeImage(generation()->store());
  }
  absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> ReceiveSnapshot(const raft::SnapshotMeta& meta,
                                                                      std::string_view manifest);
  // Replaces the state with the snapshot, durably. On error the old state stays in use. Applier only.
  absl::Status Install(std::unique_ptr<raft::SnapshotSink> sink);

  // As in StoreDirectory.
  [[nodiscard]] bool is_unconfirmed_copy() const { return store_directory_.is_unconfirmed_copy(); }
  void ConfirmCopy() { store_directory_.ConfirmCopy(); }  // Applier only.

  // Ends the background work and flushes.
  absl::Status Close();

 private:
  struct Waiter {
    std::function<bool(Generation& current)> is_over;
    absl::AnyInvocable<void(absl::Status)> done;
  };

  Store(StoreDirectory& store_directory, std::unique_ptr<Worker> worker, const StoreOptions& options);

  void SetGeneration(std::shared_ptr<Generation> generation);
  void PostCompaction(std::shared_ptr<Generation> generation, Worker::Urgency urgency);
  void PostRankRefinement(std::shared_ptr<Generation> generation);
  void AddWaiter(Waiter waiter);
  void NotifyWaiters();
  void RecordBackgroundError(const absl::Status& status);
  absl::Status Flush(Generation& generation);
  // Removes the files of an interrupted transfer once the applied state has passed it.
  void DiscardIncoming(raft::Index applied);

  StoreDirectory& store_directory_;
  const StoreOptions options_;
  std::unique_ptr<StoreReader> reader_;
  mutable absl::Mutex mu_;
  std::shared_ptr<Generation> generation_ ABSL_GUARDED_BY(mu_);
  raft::EntryId flushed_ ABSL_GUARDED_BY(mu_);
  absl::Status background_status_ ABSL_GUARDED_BY(mu_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mu_);  // Invariant: empty unless `cancel_status_` is OK.
  absl::Status cancel_status_ ABSL_GUARDED_BY(mu_);   // If not OK, new waiters fail with it.
  std::atomic<bool> stop_defragmenting_{false};
  std::atomic<Room::Kept> kept_{Room::Kept::kNothing};
  std::weak_ptr<const void> receiving_ ABSL_GUARDED_BY(mu_);  // Held by the sink, if there is one.
  bool discarding_ ABSL_GUARDED_BY(mu_) = false;              // Blocks new sinks.
  std::shared_ptr<Worker> worker_;                            // Last: its tasks use the other fields.
};

}  // namespace cairn::kv
