#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "kv/auth/state.h"
#include "kv/lease/lease_table.h"
#include "kv/lease/session_table.h"
#include "kv/model/alarm.h"
#include "kv/model/cluster_version.h"
#include "kv/model/follow.h"
#include "kv/model/member.h"
#include "kv/store/compaction/compactor.h"
#include "kv/store/digest.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/index/key_index.h"
#include "kv/store/options.h"
#include "kv/store/prefix_quota/quota_ledger.h"
#include "kv/store/record_cache.h"
#include "kv/store/schema/schema.h"
#include "kv/store/schema/stored_responses.h"
#include "kv/store/stamps/stamp_rows.h"

namespace cairn::kv {

class KeyChangeLog;
class RankCache;
class SparseRanges;

// One open store and the in-memory state derived from it, until a snapshot replaces it. Shared by views,
// background tasks and responses that reference its bytes. The last owner closes it (see SetCloseExecutor()).
class Generation {
 public:
  // Loads the state, rolls back a partly written request and rebuilds the key index. An empty store is
  // initialized with the members `bootstrap`, or is an error if that is null.
  static absl::StatusOr<std::shared_ptr<Generation>> Open(OpenedStore store, const StoreOptions& options,
                                                          const Members* bootstrap);
  // Only rolls back a partly written request, for a caller that then changes the rows. Returns the state.
  static absl::StatusOr<schema::StateRow> RollBack(OpenedStore store, const StoreOptions& options);
  ~Generation();
  Generation(const Generation&) = delete;
  Generation& operator=(const Generation&) = delete;

  [[nodiscard]] OrderedKv& kv() const { return *store_.kv; }
  [[nodiscard]] const OpenedStore& store() const { return store_; }
  KeyIndex& index() { return index_; }
  Compactor& compactor() { return compactor_; }
  RecordCache& records() { return records_; }
  KeyChangeLog& key_changes() { return *key_changes_; }
  RankCache& ranks() { return *ranks_; }
  SparseRanges& sparse_ranges() { return *sparse_ranges_; }
  // Digests of published states. The writer appends.
  DigestRing& digests() { return digests_; }
  // These tables reflect applied entries and may be ahead of the published state.
  LeaseTable& leases() { return leases_; }
  PrefixQuotaLedger& quotas() { return quotas_; }
  SessionTable& sessions() { return sessions_; }
  StoredResponses& responses() { return responses_; }
  schema::StampRow& open_stamps() { return open_stamps_; }  // Applier only.
  [[nodiscard]] const StoreOptions& options() const { return options_; }

  // The published state. Thread-safe.
  [[nodiscard]] Revision current() const { return Revision{current_.load(std::memory_order_acquire)}; }
  [[nodiscard]] Revision compacted() const { return Revision{compacted_.load(std::memory_order_acquire)}; }
  [[nodiscard]] schema::StateRow state() const;
  [[nodiscard]] std::shared_ptr<const Members> members() const;
  // The cluster's initial members, before the first log entry.
  [[nodiscard]] const Members& genesis() const { return genesis_; }
  [[nodiscard]] std::shared_ptr<const Alarms> alarms() const;
  [[nodiscard]] std::shared_ptr<const auth::State> auth() const;
  [[nodiscard]] FollowState follow() const;
  [[nodiscard]] ClusterVersion cluster_version() const { return cluster_version_; }
  [[nodiscard]] DigestParts digest_parts() const;

  // Called by the applier after it has written the corresponding batch.
  void Publish(const schema::StateRow& state);
  void PublishCompacted(Revision compacted) {
    compacted_.store(compacted.value(), std::memory_order_release);
  }
  void PublishMembers(std::shared_ptr<const Members> members);
  void PublishAlarms(std::shared_ptr<const Alarms> alarms);
  void PublishAuth(std::shared_ptr<const auth::State> auth);
  void PublishFollow(FollowState follow);
  void PublishClusterVersion(ClusterVersion version) { cluster_version_ = version; }

  // The size of the records indexed by the active key table, which a restart would rescan. Applier only.
  [[nodiscard]] std::uint64_t tail_bytes() const { return tail_bytes_; }
  void GrowTail(std::uint64_t bytes) { tail_bytes_ += bytes; }
  void ResetTail() { tail_bytes_ = 0; }

  // Counts the bytes that die once the compact revision passes a write, until the compactor is told of them.
  // Applier only.
  void CountReplaced(std::uint64_t bytes) { replaced_bytes_ += bytes; }
  void ReportReplaced() { compactor_.CountReplaced(current(), std::exchange(replaced_bytes_, 0)); }

  // The destructor of a retired generation passes `run` a task that closes the store and removes its files.
  // Destroying the task has the same effect as running it. Set before the generation is shared between
  // threads.
  using CloseExecutor = std::function<void(absl::AnyInvocable<void()> close)>;
  void SetCloseExecutor(CloseExecutor run) { close_executor_ = std::move(run); }

  // Marks the store as replaced: background work stops, and its files are removed when it is closed.
  void Retire() { retired_.store(true); }
  [[nodiscard]] bool retired() const { return retired_.load(); }

 private:
  Generation(OpenedStore store, const StoreOptions& options);

  // The part of Open() that comes before the key index.
  absl::Status Recover(const Members* bootstrap);
  absl::Status Initialize(const Members& bootstrap);
  absl::Status Load();
  absl::Status RollBackPartialRequest();
  // Adds the writes that undo change `id` to `batch`, except the deletion of its record.
  absl::Status RollBackChange(RevisionId id, std::string_view value, WriteBatch& batch);
  absl::Status RebuildIndex();
  absl::Status LoadLeases();
  absl::Status LoadSessions();

  OpenedStore store_;
  StoreOptions options_;
  KeyIndex index_;
  RecordCache records_;
  std::unique_ptr<KeyChangeLog> key_changes_;  // Not null once open.
  std::unique_ptr<RankCache> ranks_;
  std::unique_ptr<SparseRanges> sparse_ranges_;
  LeaseTable leases_;
  PrefixQuotaLedger quotas_;
  SessionTable sessions_;
  StoredResponses responses_{sessions_, options_.response_journal_bytes};
  schema::StampRow open_stamps_;
  DigestRing digests_;
  Members genesis_;  // Constant once open.
  std::atomic<std::int64_t> current_{kFirstRevision.value()};
  std::atomic<std::int64_t> compacted_{kNeverCompacted.value()};
  std::atomic<ClusterVersion> cluster_version_{kFirstClusterVersion};
  Compactor compactor_{*store_.kv, index_, options_, compacted_};
  std::uint64_t tail_bytes_ = 0;
  std::uint64_t replaced_bytes_ = 0;
  std::atomic<bool> retired_{false};
  CloseExecutor close_executor_;
  mutable absl::Mutex mu_;
  schema::StateRow state_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<const Members> members_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<const Alarms> alarms_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<const auth::State> auth_ ABSL_GUARDED_BY(mu_);
  FollowState follow_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
