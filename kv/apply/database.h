#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/apply/auth_effects.h"
#include "kv/auth/state.h"
#include "kv/integrity/digest_court.h"
#include "kv/lease/lease_counts.h"
#include "kv/lease/lease_state.h"
#include "kv/model/alarm.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/store/digest.h"
#include "kv/store/options.h"
#include "kv/store/reader.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

class StoreHome;
class StoreImage;
class Worker;

struct DatabaseOptions {
  StoreOptions store;
  std::size_t batch_bytes = 4 << 20;  // An Apply() span is written in batches of about this size.
  // Changes of one revision that are kept in memory for the feed, which reads larger ones from the history.
  // Not more than the watch hub keeps: it would throw them away.
  std::size_t feed_bytes = 32 << 20;
  // The response of one transaction or deletion; above it the client learns only that the request took
  // effect.
  std::size_t answer_bytes = kMaxAnswerBytes;
  // A session stores another error for a response, or a sort, above this size. That is replicated state, so
  // the value must never change. The first attempt still gets the response.
  std::size_t session_answer_bytes = std::size_t{256} << 20;
  // What all responses hold, those of reads too. Its files are put beside the store.
  // Null: nobody counts. Must outlive the database and every answer.
  AnswerMemory* answers = nullptr;
  // Hears what the members say of their states. Null: nobody compares. Must outlive the database.
  DigestCourt* court = nullptr;
  LoginListener on_login = nullptr;
};

// One member's replicated key-value state: the store, the state machine that changes it, and the reads.
//
// The parts it hands out live as long as it does. Destroying it without Close() is safe (the log replays what
// was not flushed) and is what a crash does; nothing may be calling it then.
class KvDatabase {
 public:
  // Opens the store below `directory`, or makes one whose first members are `bootstrap` (its incarnations may
  // be unknown). `bootstrap` is ignored if there is a store already. FailedPrecondition for a newer format.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> Open(const std::string& directory,
                                                          const DatabaseOptions& options,
                                                          const Members& bootstrap);

  // Without a disk and without threads: deterministic, all background work is done at once by whoever caused
  // it. The state is in `home` (tests/kv/store/memory/memory_home.h), which outlives the database; opening it
  // again brings back what was flushed. For tests and simulation.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> OpenInMemory(StoreHome& home,
                                                                  const DatabaseOptions& options,
                                                                  const Members& bootstrap);
  // The same, but the background work is done where and when `worker` does it.
  static absl::StatusOr<std::unique_ptr<KvDatabase>> OpenInMemory(StoreHome& home,
                                                                  std::unique_ptr<Worker> worker,
                                                                  const DatabaseOptions& options,
                                                                  const Members& bootstrap);

  virtual ~KvDatabase() = default;

  // Thread-safe.
  [[nodiscard]] virtual Reader& reader() = 0;

  // Calls as raft/replica/ports.h says: one applier thread.
  [[nodiscard]] virtual raft::StateMachine& state_machine() = 0;

  // Who is told of every applied revision; null: nobody. REQUIRES: Apply() is not running. `feed` outlives
  // the database or is replaced before it dies.
  virtual void SetFeed(RevisionFeed* feed) = 0;

  // Thread-safe; never waits.
  [[nodiscard]] virtual std::shared_ptr<const Members> members() const = 0;

  // The members that the cluster began with: with what a member's log begins that joins it. Thread-safe.
  [[nodiscard]] virtual Members genesis() const = 0;

  // Thread-safe; never waits.
  [[nodiscard]] virtual std::shared_ptr<const Alarms> alarms() const = 0;
  [[nodiscard]] virtual std::shared_ptr<const auth::State> auth() const = 0;
  [[nodiscard]] virtual ClusterVersion cluster_version() const = 0;
  // The smallest key at or above `from` that is attached to a lease. Thread-safe.
  virtual absl::StatusOr<std::optional<std::string>> FirstLeasedKey(LeaseId id, std::string_view from) = 0;

  // The digest of the state as of the last applied entry that is visible: equal on all members that have
  // applied up to there (kv/store/digest.h). Thread-safe; cheap.
  [[nodiscard]] virtual StateDigest digest() const = 0;
  // The same after an earlier entry; nothing if that was long ago, before this member last started or got a
  // snapshot, or has not been applied.
  [[nodiscard]] virtual std::optional<std::uint64_t> DigestAt(raft::Index index) const = 0;

  // Thread-safe; cheap. The book is that of the present state: a snapshot brings another one.
  virtual LeaseState leases() = 0;
  [[nodiscard]] virtual const LeaseCounts& lease_counts() const = 0;

  // Calls `done` when the history up to `revision` has been removed physically on this member: at once if
  // that is so already, else from the background thread. An error if the background work fails, the database
  // is destroyed first, or GiveUpWaiting() is called. For
  // Compact(physical). `done` must not block. Thread-safe.
  virtual void WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Gives back the room that deleted and compacted keys still take on the disk. Blocks the caller until that
  // is done, which takes as long as rewriting the store, or GiveUpWaiting() is called; reads and writes go
  // on. Thread-safe.
  virtual absl::Status Defragment() = 0;

  // Calls everyone who waits with `error`, and at once whoever comes later to wait for what is not removed
  // yet: the node is shutting down, or cannot go on. The removal itself goes on. REQUIRES: !error.ok().
  // Thread-safe; idempotent, the first error counts.
  virtual void GiveUpWaiting(absl::Status error) = 0;

  // As OrderedKv::Tables() and CheckTable(), of the present store. Thread-safe.
  [[nodiscard]] virtual std::vector<std::string> Tables() const = 0;
  virtual absl::Status CheckTable(const std::string& path) = 0;

  // A consistent copy of the state now, for a backup. May take milliseconds; destroying it may, too. Must not
  // outlive the database. Thread-safe.
  virtual absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage() = 0;

  // Stops the background work and makes everything applied durable. Nothing may be applied afterwards.
  virtual absl::Status Close() = 0;
};

}  // namespace cairn::kv
