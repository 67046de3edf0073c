#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "kv/apply/auth_effects.h"
#include "kv/apply/divergence_detector.h"
#include "kv/auth/state.h"
#include "kv/lease/lease_state.h"
#include "kv/model/alarm.h"
#include "kv/model/follow.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/store/digest.h"
#include "kv/store/options.h"
#include "kv/store/prefix_quota/quota_ledger.h"
#include "kv/store/reader.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

class StoreDirectory;
class StoreImage;
class Worker;

struct DatabaseOptions {
  StoreOptions store;
  std::size_t batch_bytes = 4 << 20;  // An Apply() span is written in batches of about this size.
  // Limit on one revision's events kept in memory for the feed, which reads larger revisions from the
  // history. Should not exceed the watch hub's capacity.
  std::size_t feed_bytes = 32 << 20;
  // Response limit for a transaction or deletion. Above it the client learns only that the request took
  // effect.
  std::size_t max_response_bytes = kMaxResponseBytes;
  // A session caches a distinct error if a response or sort exceeds this size. The error is replicated state,
  // so the value must never change. The first attempt still gets the response.
  std::size_t max_session_response_bytes = std::size_t{256} << 20;
  // Accounts for the memory of all responses, including reads; its spill files go next to the store. May be
  // null. Must outlive the database and every response.
  ResponseMemory* response_memory = nullptr;
  // Receives the members' digest reports. May be null. Must outlive the database.
  DivergenceDetector* detector = nullptr;
  LoginListener on_login = nullptr;
  DiskReportListener on_disk_report = nullptr;
  // Only for replaying etcd's log: a transaction may put a key that it also deletes. etcd's check misses that
  // for a range without an end.
  bool allow_overlapping_writes = false;
};

// One member's replicated key-value state: the store, its state machine and its reader.
//
// Returned references are valid for the database's lifetime. Destroying it without Close() is equivalent to a
// crash: the log replays unflushed entries. No call may be in flight at destruction.
class KvDatabase {
 public:
  // Opens the store in `directory`. If there is none, creates one with the members `bootstrap`, whose
  // incarnations may be unknown. Returns FailedPrecondition for a newer format.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> Open(const std::string& directory,
                                                          const DatabaseOptions& options,
                                                          const Members& bootstrap);

  // A deterministic database for tests and simulation: no disk, and background work runs inline.
  // `store_directory` must outlive it; reopening restores the flushed state.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> OpenInMemory(StoreDirectory& store_directory,
                                                                  const DatabaseOptions& options,
                                                                  const Members& bootstrap);
  // As above, but background work runs on `worker`.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> OpenInMemory(StoreDirectory& store_directory,
                                                                  std::unique_ptr<Worker> worker,
                                                                  const DatabaseOptions& options,
                                                                  const Members& bootstrap);

  virtual ~KvDatabase() = default;

  // Thread-safe.
  [[nodiscard]] virtual Reader& reader() = 0;

  // For one applying thread at a time (raft/replica/ports.h).
  [[nodiscard]] virtual raft::StateMachine& state_machine() = 0;

  // Sets the receiver of applied revisions; may be null. `feed` must stay alive until it is replaced or the
  // database is destroyed. REQUIRES: Apply() is not running.
  virtual void SetFeed(RevisionFeed* feed) = 0;

  // Thread-safe; never waits.
  [[nodiscard]] virtual std::shared_ptr<const Members> members() const = 0;

  // The cluster's initial members, from which a joining member's log starts. Thread-safe.
  [[nodiscard]] virtual Members genesis() const = 0;

  // Thread-safe; never waits.
  [[nodiscard]] virtual std::shared_ptr<const Alarms> alarms() const = 0;
  [[nodiscard]] virtual std::shared_ptr<const auth::State> auth() const = 0;
  [[nodiscard]] virtual std::shared_ptr<const PrefixQuotaTable> quotas() const = 0;
  // See kv/store/prefix_quota/recount.h.
  virtual absl::StatusOr<std::vector<PrefixQuotaCorrection>> RecountQuotas(
      absl::FunctionRef<bool(const PrefixQuota&)> selects, const std::stop_token& stop) = 0;
  [[nodiscard]] virtual ClusterVersion cluster_version() const = 0;
  [[nodiscard]] virtual FollowState follow() const = 0;
  [[nodiscard]] virtual const std::atomic<FollowPhase>& follow_phase()
      const = 0;  // Cheap enough for every call.
  // Whether the cluster began with etcd's data directories. Snapshots carry this, but a restore drops it.
  // Reads the store. Thread-safe.
  [[nodiscard]] virtual absl::StatusOr<bool> WasConvertedFromEtcd() const = 0;
  // An auth::Rights::Seek over the keys of a lease: a result above `from` need not be attached. Thread-safe.
  virtual absl::StatusOr<std::optional<std::string>> SeekLeasedKey(LeaseId id, std::string_view from) = 0;

  // The state digest after the last visible entry (kv/store/digest.h). Thread-safe; cheap.
  [[nodiscard]] virtual StateDigest digest() const = 0;
  // The digest after entry `index`. Nullopt if the entry is not applied yet, is too old, or precedes the last
  // restart or snapshot install.
  [[nodiscard]] virtual std::optional<std::uint64_t> DigestAt(raft::Index index) const = 0;
  // As in StoreDirectory. Call it after reading a digest, since it is set before a snapshot is installed.
  [[nodiscard]] virtual bool is_unconfirmed_copy() const = 0;

  // The tables belong to the current generation; a snapshot install replaces them. Thread-safe; cheap.
  virtual LeaseState leases() = 0;
  [[nodiscard]] virtual const LeaseCounts& lease_counts() const = 0;

  // Calls `done` once this member has freed the unpinned history up to `revision`: inline if it already
  // has, else from the background thread. Passes an error if background work fails, the database is destroyed
  // or CancelWaiters() is called. `done` must not block. Thread-safe.
  virtual void WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done) = 0;
  // The compact revision up to which it has freed what was worth it. Thread-safe.
  [[nodiscard]] virtual Revision removed_revision() const = 0;

  // Call a few times a second, because it also resumes work that a reader has postponed. Thread-safe.
  virtual void ReclaimSpace(Room room) = 0;

  // Rewrites the store to reclaim the disk space of deleted and compacted keys. Blocks until it is done or
  // CancelWaiters() is called; reads and writes continue. Thread-safe.
  virtual absl::Status Defragment() = 0;

  // Fails current and future compaction waiters with `error`, on shutdown or a fatal error. The compaction
  // itself continues. Thread-safe; idempotent, the first error wins. REQUIRES: !error.ok().
  virtual void CancelWaiters(absl::Status error) = 0;

  // See OrderedKv::Tables() and CheckTable(). Thread-safe.
  [[nodiscard]] virtual std::vector<std::string> Tables() const = 0;
  virtual absl::Status CheckTable(const std::string& path) = 0;

  // Returns a checkpoint for a backup. Creating and destroying it may take milliseconds. It must not outlive
  // the database. Thread-safe.
  virtual absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage() = 0;

  // Stops the background work and makes everything applied durable. Nothing may be applied afterwards.
  virtual absl::Status Close() = 0;
};

}  // namespace cairn::kv
