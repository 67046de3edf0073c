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
#include "kv/lease/lease_book.h"
#include "kv/model/alarm.h"
#include "kv/model/event.h"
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
  std::size_t feed_bytes = 32 << 20;  // Changes of one revision that are kept for the feed; more are not.
  // Called in the middle of a request when everything changed so far is written: may freeze the key index.
  std::function<void()> between_batches = {};
};

// The changes of the request that a Writer is at.
struct OpenRequest {
  std::shared_ptr<RevisionEvents> events;
  std::int64_t changes = 0;
  std::size_t bytes = 0;  // Of the events, as long as they are kept.
};

// Makes the changes of applied entries: collects them in a batch, keeps the key index in step, and writes and
// publishes them together with the place in the log they bring the state to. What is in the batch is seen by
// view() and by nobody else.
//
// The applier's thread. Between two entries a batch may end anywhere; a large request may also be split
// (SplitIfLarge), and then shows only with its last batch.
class Writer {
 public:
  Writer(std::shared_ptr<Generation> generation, WriterOptions options);

  // The state including everything changed so far; read at now().
  [[nodiscard]] const View& view() const { return view_; }
  void LookAhead(std::vector<std::string_view> keys) { view_.LookAhead(std::move(keys)); }
  [[nodiscard]] RevisionId now() const { return schema::EndOf(Next(state_.revision)); }
  // The state before the present request.
  [[nodiscard]] RevisionId before() const { return schema::EndOf(state_.revision); }

  [[nodiscard]] Revision revision() const { return state_.revision; }  // Before the present request.
  // That of the present request if it has changed something, else the one before.
  [[nodiscard]] Revision visible_revision() const { return open_ ? Next(state_.revision) : state_.revision; }
  [[nodiscard]] Revision compacted() const { return compacted_; }
  [[nodiscard]] const schema::State& state() const { return state_; }
  [[nodiscard]] const Members& members() const { return *members_; }
  [[nodiscard]] const Alarms& alarms() const { return *alarms_; }
  [[nodiscard]] const auth::State& auth() const { return *auth_; }
  [[nodiscard]] ClusterVersion cluster_version() const { return digest_parts_.cluster_version; }

  // A new version of a key, whose live version now is `previous`. An error is the store's: it may have to be
  // read for what a version of an old store does not say of itself.
  absl::Status Put(std::string_view key, std::string_view value, LeaseId lease,
                   const std::optional<VersionInfo>& previous);
  // REQUIRES: `previous` is the key's live version.
  absl::Status Delete(std::string_view key, const VersionInfo& previous);
  // Writes what has been collected if it is much, so that the largest request needs little memory for its
  // batch. What was written of it does not show until the request is complete; the entries before it do.
  absl::Status SplitIfLarge();

  // --- Leases. Put() and Delete() attach and detach keys by themselves. ---

  [[nodiscard]] const LeaseBook& leases() const { return generation_->leases(); }
  // REQUIRES: there is no lease `id`.
  void GrantLease(LeaseId id, const Lease& lease);
  // REQUIRES: there is a lease `id`.
  void SetLeaseDeadline(LeaseId id, ClusterTime deadline);
  // The keys attached to it are deleted before, in the same entry. No SplitIfLarge() may follow: after a
  // crash between the two the entry would find the lease gone and its keys not.
  void EndLease(LeaseId id);
  // Before the present request changes anything: the keys of these leases are in the store from now on, to be
  // found by a cursor.
  absl::Status WriteAttachmentsOf(std::span<const LeaseId> ids);

  // --- Sessions. What was split into batches has been by then: after a crash the entry is applied again, and
  // must not find what it has done itself. No SplitIfLarge() may follow. ---

  [[nodiscard]] const SessionBook& sessions() const { return generation_->sessions(); }
  // REQUIRES: there is no session `id`.
  void OpenSession(SessionId id, const Session& session);
  // REQUIRES, as the next two: there is a session `id`.
  void SetSessionDeadline(SessionId id, ClusterTime deadline);
  void EndSession(SessionId id);
  // Remembers the answer to `sequence`, and forgets those up to answer.answered. REQUIRES: that is not less
  // than before, and `sequence` is above it and has no answer yet.
  void Remember(SessionId id, std::uint64_t sequence, const schema::RememberedAnswer& answer);

  void SetCompacted(Revision compacted);
  void SetMembers(Members members);
  void SetAlarms(Alarms alarms);
  void RaiseClusterVersion(ClusterVersion version);
  void SetAuth(auth::State state);  // REQUIRES: kClusterVersionWithAuth.

  // What the present entry changes next has a revision of its own. No SplitIfLarge() may follow.
  void EndRevision();

  // The entry `id` has been applied completely.
  void EndEntry(raft::EntryId id, ClusterTime time);

  // Whether the present entry has changed nothing yet.
  [[nodiscard]] bool between_entries() const { return !open_ && !in_one_batch_; }

  // Whether Commit() is due because of the batch's size.
  [[nodiscard]] bool full() const {
    return batch_->bytes() + generation_->answers().pending_bytes() >= options_.batch_bytes;
  }

  // Writes the batch and publishes it. An error leaves a state that must not be used further.
  absl::Status Commit();

  // What has become visible since the last call: revisions, and the compacted revision if it moved.
  struct Visible {
    std::vector<std::shared_ptr<const RevisionEvents>> revisions;
    std::optional<Revision> compacted;
  };
  Visible TakeVisible();

  // Lets go of tables of the key index that have been written behind. Between two entries.
  void RefreshView() { view_ = View::OfWriter(generation_, pending_); }

 private:
  void Attach(LeaseId lease, std::string_view key);
  void Detach(LeaseId lease, std::string_view key);
  void Collect(Event event);
  // The record that starts at `head` in `value`, for the watchers and for later reads of this batch.
  Payload Retain(std::string value, std::size_t head, std::uint64_t checksum);
  // The record's hash.
  std::uint64_t Change(std::string_view key, std::string value, std::size_t head, const VersionInfo& info,
                       const std::optional<VersionInfo>& previous);
  [[nodiscard]] absl::StatusOr<std::uint64_t> HashOfRecord(const VersionInfo& info) const;
  absl::Status WriteBatchOut();
  // Shows what has been written of complete entries.
  void Publish();

  std::shared_ptr<Generation> generation_;
  const WriterOptions options_;
  std::unique_ptr<WriteBatch> batch_;
  std::vector<Event> pending_;  // The changes in `batch_`, ascending.
  View view_;
  RecordArena arena_;

  schema::State state_;  // As of the last complete entry.
  Revision compacted_;
  std::shared_ptr<const Members> members_;
  std::shared_ptr<const Alarms> alarms_;
  std::shared_ptr<const auth::State> auth_;
  DigestParts digest_parts_;

  std::optional<OpenRequest> open_;   // Nothing: none yet.
  std::int64_t live_keys_added_ = 0;  // By the present request.
  std::uint64_t sum_added_ = 0;       // The same.
  bool in_one_batch_ = false;         // The present entry has got so far that it must be written as a whole.
  absl::flat_hash_set<LeaseId> attached_in_batch_;  // Leases with rows of keys in `batch_`.
  bool compacted_moved_ = false;                    // Since it was last published, as is the next.
  bool members_moved_ = false;
  bool alarms_moved_ = false;
  bool auth_changed_ = false;
  std::vector<std::shared_ptr<const RevisionEvents>> complete_;  // Not yet published.
  std::vector<std::uint64_t> digests_;  // Of the complete entries that are not yet published.
  Visible visible_;
};

}  // namespace cairn::kv
