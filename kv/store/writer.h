#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/auth/state.h"
#include "kv/lease/lease_table.h"
#include "kv/model/alarm.h"
#include "kv/model/key_value.h"
#include "kv/model/member.h"
#include "kv/store/digest.h"
#include "kv/store/generation.h"
#include "kv/store/record_arena.h"
#include "kv/store/schema/session_rows.h"
#include "kv/store/view.h"

namespace cairn::kv {

struct WriterOptions {
  std::size_t batch_bytes = 4 << 20;  // A batch is written when it has about this size.
  std::size_t feed_bytes = 32 << 20;  // Limit on one revision's events kept for the feed.
  // Called during a split request, after each batch is written. May freeze the key index.
  std::function<absl::Status()> between_batches = {};
};

// The changes of the request being applied.
struct OpenRequest {
  std::shared_ptr<RevisionEvents> events;
  std::int64_t changes = 0;
  std::size_t bytes = 0;  // Size of the retained events.
};

// Collects the changes of applied entries in a batch, updates the key index, and writes and publishes the
// batch together with the applied index. The open batch is visible only through view().
//
// Applier only. A batch may end between any two entries. A large request may span several batches
// (SplitIfLarge()) and becomes visible with the last.
class Writer {
 public:
  Writer(std::shared_ptr<Generation> generation, WriterOptions options);

  // The state including everything changed so far; read at including_request().
  [[nodiscard]] const View& view() const { return view_; }
  void PrefetchKeys(std::vector<std::string_view> keys) { view_.PrefetchKeys(std::move(keys)); }
  [[nodiscard]] RevisionId including_request() const { return schema::EndOf(Next(state_.revision)); }
  // The state before the current request.
  [[nodiscard]] RevisionId before_request() const { return schema::EndOf(state_.revision); }

  [[nodiscard]] Revision revision() const { return state_.revision; }  // Before the current request.
  // The current request's revision if it has changed a key, else the previous revision.
  [[nodiscard]] Revision visible_revision() const { return open_ ? Next(state_.revision) : state_.revision; }
  [[nodiscard]] Revision compacted() const { return compacted_; }
  [[nodiscard]] const schema::StateRow& state() const { return state_; }
  [[nodiscard]] const Members& members() const { return *members_; }
  [[nodiscard]] const Alarms& alarms() const { return *alarms_; }
  [[nodiscard]] const auth::State& auth() const { return *auth_; }
  [[nodiscard]] ClusterVersion cluster_version() const { return digest_parts_.cluster_version; }

  // Writes a new version of `key`; `previous` is its live version. Fails only if reading the previous record
  // fails, which is needed when an old store's index lacks its hash.
  absl::Status Put(std::string_view key, std::string_view value, LeaseId lease,
                   const std::optional<VersionInfo>& previous);
  // REQUIRES: `previous` is the key's live version.
  absl::Status Delete(std::string_view key, const VersionInfo& previous);
  // Writes the batch if it is full, which bounds the memory of a large request. Earlier entries become
  // visible; the current request does not.
  absl::Status SplitIfLarge();

  // --- Leases. Put() and Delete() maintain the attachments. ---

  [[nodiscard]] const LeaseTable& leases() const { return generation_->leases(); }
  // REQUIRES: there is no lease `id`. `user` is as in LeaseTable::Add().
  void GrantLease(LeaseId id, const GrantedLease& lease, std::string_view user = {});
  // REQUIRES: there is a lease `id`.
  void SetLeaseDeadline(LeaseId id, ClusterTime deadline);
  // REQUIRES: the same entry has deleted the lease's keys, or the followed etcd will. No SplitIfLarge() may
  // follow, because a crash would restore the keys but not the lease.
  void RemoveLease(LeaseId id);
  // Commits the batch if it changes the attachments of these leases, so that cursors see them. REQUIRES: the
  // current request has changed nothing.
  absl::Status CommitPendingAttachments(std::span<const LeaseId> ids);

  // --- Sessions. No SplitIfLarge() may follow these calls: an entry that is replayed after a crash must not
  // find its own session changes. ---

  [[nodiscard]] const SessionTable& sessions() const { return generation_->sessions(); }
  // REQUIRES: there is no session `id`.
  void OpenSession(SessionId id, const SessionState& session);
  // These three methods require that session `id` exists.
  void SetSessionDeadline(SessionId id, ClusterTime deadline);
  void RemoveSession(SessionId id);
  // Caches the response to `sequence` and evicts those up to response.acknowledged. REQUIRES: that number
  // does not decrease, and `sequence` is above it and not cached.
  void CacheResponse(SessionId id, std::uint64_t sequence, const schema::CachedResponse& response);

  void SetCompacted(Revision compacted);
  void SetMembers(Members members);
  void SetAlarms(Alarms alarms);
  void RaiseClusterVersion(ClusterVersion version);
  void SetAuth(auth::State state);  // REQUIRES: kClusterVersionWithAuth.

  // --- Quotas. The writer only counts. These changes REQUIRE an entry that changes no key. ---

  [[nodiscard]] const PrefixQuotaLedger& quotas() const { return generation_->quotas(); }
  // What the version `info` of `key` counts. Reads its record if the index lacks its size.
  [[nodiscard]] absl::StatusOr<std::int64_t> VersionBytesOf(std::string_view key,
                                                            const VersionInfo& info) const;
  // REQUIRES: kClusterVersionWithQuotas, and no other quota overlaps.
  absl::Status SetQuota(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys);
  void RemoveQuota(std::string_view prefix);  // REQUIRES: it exists.
  void CorrectQuota(const PrefixQuotaCorrection& correction) {
    generation_->quotas().Correct(correction, state_);
  }

  // --- Following etcd ---

  [[nodiscard]] const FollowState& follow() const { return follow_; }
  void SetFollow(FollowState state);
  // As Put(), with the given create revision and version. REQUIRES: `kv.mod` is the next revision.
  absl::Status PutRecord(const KeyValueView& kv, const std::optional<VersionInfo>& previous);
  // Ends all revisions up to `revision`, also those without changes. No SplitIfLarge() may follow.
  void AdvanceTo(Revision revision);
  void PutCommandPart(std::uint32_t number, std::string_view bytes);
  // Deletes the stored pieces and returns the first `count`, joined. REQUIRES: between_entries().
  absl::StatusOr<std::string> TakeCommandParts(std::uint32_t count);

  // Stamps the revisions that end from now to the end of the entry. The time is a reading for StampClock.
  void SetStamp(Stamp stamp) {
    stamp_ = std::move(stamp);
    reading_counted_ = false;
  }

  // The entry's next change starts a new revision. No SplitIfLarge() may follow.
  void EndRevision();

  // Marks entry `id` as completely applied.
  void EndEntry(raft::EntryId id, ClusterTime time);

  // Whether the current entry has changed nothing yet.
  [[nodiscard]] bool between_entries() const { return !open_ && !unsplittable_; }

  // Whether Commit() is due because of the batch's size.
  [[nodiscard]] bool full() const {
    return batch_->bytes() + generation_->responses().pending_bytes() >= options_.batch_bytes;
  }

  // Writes the batch and publishes it. An error leaves a state that must not be used further.
  absl::Status Commit();

  // The revisions, and any new compact revision, published since the last TakeVisible().
  struct Visible {
    std::vector<std::shared_ptr<const RevisionEvents>> revisions;
    std::optional<Revision> compacted;
    bool skipped = false;  // Some revisions have no changes, so `revisions` has gaps.
  };
  Visible TakeVisible();

  // Releases key tables whose write-behind has finished. Call between entries.
  void RefreshView() { view_ = View::ForWriter(generation_, pending_); }

 private:
  void Attach(LeaseId lease, std::string_view key);
  void Detach(LeaseId lease, std::string_view key);
  absl::Status ChargeQuota(const KeyValueView& kv, bool deletion, const std::optional<VersionInfo>& previous);
  void CollectEvent(Event event);
  // The record that starts at `head` in `row_`, for the watchers and for later reads of this batch.
  Payload Retain(std::size_t head, std::uint64_t checksum);
  // Adds the change in `row_`. Returns the record's hash.
  std::uint64_t AppendChange(std::string_view key, std::size_t head, const VersionInfo& info,
                             const std::optional<VersionInfo>& previous);
  [[nodiscard]] absl::StatusOr<std::uint64_t> HashOfRecord(const VersionInfo& info) const;
  void StampRevision();
  absl::Status WriteBatchOut();
  // Makes the complete, written entries visible.
  void Publish();

  std::shared_ptr<Generation> generation_;
  const WriterOptions options_;
  std::unique_ptr<WriteBatch> batch_;
  std::vector<Event> pending_;  // The changes in `batch_`, ascending.
  View view_;
  RecordArena arena_;
  std::string row_;  // The change being written. Small ones reuse its memory.

  schema::StateRow state_;  // As of the last complete entry.
  Revision compacted_;
  std::shared_ptr<const Members> members_;
  std::shared_ptr<const Alarms> alarms_;
  std::shared_ptr<const auth::State> auth_;
  FollowState follow_;
  DigestParts digest_parts_;

  Stamp stamp_;
  bool reading_counted_ = false;  // An entry counts as one reading, however many revisions it writes.
  bool stamps_changed_ = false;   // Since the last batch was written.

  std::optional<OpenRequest> open_;                 // Nullopt until the request changes a key.
  std::int64_t live_keys_added_ = 0;                // By the current request.
  std::uint64_t sum_added_ = 0;                     // By the current request.
  bool unsplittable_ = false;                       // The rest of the current entry must go into this batch.
  absl::flat_hash_set<LeaseId> attached_in_batch_;  // Leases whose attachments `batch_` changes.
  bool compacted_changed_ = false;                  // Publish() resets these five flags.
  bool members_changed_ = false;
  bool alarms_changed_ = false;
  bool auth_changed_ = false;
  bool follow_changed_ = false;
  std::vector<std::shared_ptr<const RevisionEvents>> complete_;  // Not yet published.
  std::vector<std::uint64_t> digests_;                           // One per complete, unpublished entry.
  Visible visible_;
};

}  // namespace cairn::kv
