#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "kv/model/bytes.h"
#include "kv/model/event.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "kv/store/key_budget.h"
#include "kv/store/response/answer_memory.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv {

// The answer to a read: an encoded response message without its header field (field 1), which the API
// prepends, and the revision for that header.
struct ReadAnswer {
  Revision revision;
  EncodedMessage body;
};

// What one read may cost.
struct ReadLimits {
  std::size_t max_bytes = std::numeric_limits<std::size_t>::max();  // The answer's.
  std::uint64_t max_keys = KeyBudget::kUnlimited;  // That it looks at, those left out of the answer too.
  // Whether it is given up, with errors::TooMuchForNow(), rather than wait for the disk.
  bool in_memory = false;
  // Set, by any thread, when nobody waits for the answer any more: then it looks at no further key.
  const std::atomic<bool>* abandoned = nullptr;
  // Counts the response, and moves it to files when the memory is full. Null: nobody counts.
  AnswerShare* share = nullptr;
};

// What a streamed read may take.
struct StreamLimits {
  // What it remembers where the answer is not in the order of keys; see Reader::OpenRange(). 1 KiB at least.
  std::size_t sort_bytes = 16 << 20;
  // As ReadLimits::abandoned. Must outlive the cursor.
  const std::atomic<bool>* abandoned = nullptr;
};

// What one call of RangeCursor::Next() may take.
struct PieceLimits {
  std::size_t bytes = 1 << 20;  // Of the piece; one key-value that is larger makes a piece of its own.
  std::uint64_t keys = KeyBudget::kUnlimited;  // That it looks at. REQUIRES: not 0.
};

// A part of an encoded RangeResponse without header: put together they are the answer.
struct RangePiece {
  EncodedMessage body = {};   // Whole fields. Empty in one that is not the last: nothing yet, ask again.
  bool last = false;          // Behind its keys are `more` and `count`.
  std::size_t collected = 0;  // Of an empty one: bytes that the cursor keeps for the next.
};

// The answer to one Range, piece by piece, however large it is. All of it is as of one revision, whatever is
// written or compacted meanwhile. Having given a piece, it holds nothing of that and no iterator, and the
// state that it began with only if a compaction has passed the revision that it reads. One thread at a time.
class RangeCursor {
 public:
  virtual ~RangeCursor() = default;

  // For the header: the store's revision when the read began.
  [[nodiscard]] virtual Revision revision() const = 0;

  // The next piece. An error is final; ResourceExhausted comes before the first key: there is no room to
  // sort. errors::TooMuchForNow(): abandoned. REQUIRES: neither an error nor the last piece came before.
  virtual absl::StatusOr<RangePiece> Next(const PieceLimits& limits) = 0;
};

// How far one read of the history goes. What was looked at counts, whether it matched or not.
struct HistoryLimits {
  std::size_t revisions = 0;  // Then it ends before the next revision, but not before the first one.
  std::size_t bytes = 0;      // As well.
  // Of one revision; then it ends inside it, but not before its first change.
  std::size_t revision_bytes = std::numeric_limits<std::size_t>::max();
};

// Changes from the history, oldest first. The first and the last revision may be there in part.
struct HistoryChunk {
  std::vector<std::shared_ptr<const RevisionEvents>> revisions = {};
  // Where to go on: every change below was looked at. Above the current revision when there is no more.
  RevisionId next = {};
};

// The read side of the store, as the API and the watch hub see it. Thread-safe. Outlives snapshot installs:
// each call works on the store generation current when it began.
class Reader {
 public:
  virtual ~Reader() = default;

  [[nodiscard]] virtual Revision current_revision() const = 0;
  [[nodiscard]] virtual Revision compacted_revision() const = 0;  // kNeverCompacted before the first.

  // Body: etcdserverpb.RangeResponse. The caller has validated the request and, if it is linearizable,
  // waited. Refuses with ResourceExhausted when the answer would exceed `limits.max_bytes`, and with
  // errors::TooMuchForNow() when it would look at more than `limits` allow, or is abandoned, and with
  // the share's failure() when neither memory nor disk has space.
  virtual absl::StatusOr<ReadAnswer> Range(const etcdserverpb::RangeRequest& request,
                                           const ReadLimits& limits) = 0;

  // The same answer in pieces, without a bound on its size. What it takes:
  // - in the order of keys: no memory, one walk over them;
  // - keys descending: a quarter of `limits.sort_bytes`, two walks, the second block by block from behind;
  // - by anything else: `limits.sort_bytes` and one walk. What is sorted by (64 bytes a key, and the value if
  // it
  //   goes by that) is sorted in a file if it does not fit; ResourceExhausted if the disk has no room for it.
  // All that sort together have a bound as well: TooManyRequests(). OutOfRange if the revision cannot be
  // read. REQUIRES: as Range(); `request` outlives the cursor.
  virtual absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRange(const etcdserverpb::RangeRequest& request,
                                                                 const StreamLimits& limits) = 0;

  // Body: etcdserverpb.TxnResponse of a transaction that only reads. The limits are those of all its ranges
  // and comparisons together.
  virtual absl::StatusOr<ReadAnswer> ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                                                 const ReadLimits& limits) = 0;

  // Changes from `from` on that touch `range` (null: all), until a limit is reached. Compacted() if from is
  // below the compacted revision.
  virtual absl::StatusOr<HistoryChunk> ReadHistory(RevisionId from, const KeyRange* range,
                                                   const HistoryLimits& limits) = 0;

  // What `revision` found where it replaced the version `replaced`: that version's record, or, if it had made
  // that one itself, the record of the key's version before. Nothing if there was none, or it was compacted
  // away. For prev_kv of watch events.
  virtual absl::StatusOr<std::optional<Payload>> RecordBefore(Revision revision, RevisionId replaced) = 0;

  struct Hash {
    std::uint32_t hash = 0;
    Revision current;
    Revision hashed;
    Revision compacted;
  };
  // CRC32C over the history up to `revision` (0: now) without what compaction removed; equal on all members
  // at equal revisions (contract: Maintenance.HashKV).
  virtual absl::StatusOr<Hash> HashKv(Revision revision) = 0;

  struct LeaseStatus {
    std::int64_t granted_ttl = 0;  // Seconds.
    std::int64_t remaining_ttl =
        0;  // Whole seconds, not below 0: a lease that is over may still be ended late.
    std::vector<std::string> keys = {};  // Attached to it, in order.
  };
  enum class LeaseKeys : std::uint8_t { kNone, kAll };
  // Nothing if there is no such lease. ResourceExhausted when its keys would exceed `limits.max_bytes`;
  // `limits.max_keys` does not count. How much remains is told from the cluster time of the last applied
  // entry, which is not older than half an election timeout while there are leases and a leader.
  virtual absl::StatusOr<std::optional<LeaseStatus>> FindLease(LeaseId id, LeaseKeys keys,
                                                               const ReadLimits& limits) = 0;
  // All leases, the one that ends first in front.
  [[nodiscard]] virtual std::vector<LeaseId> Leases() const = 0;

  struct Sizes {
    std::uint64_t allocated = 0;
    std::uint64_t in_use = 0;
    std::uint64_t keys = 0;
    std::uint64_t leases = 0;
  };
  [[nodiscard]] virtual Sizes sizes() const = 0;
};

// Who wants to know of every applied revision: the watch hub. All calls come from the applier's thread, in
// order, after the change is visible to Reader; they must not block.
class RevisionFeed {
 public:
  virtual ~RevisionFeed() = default;
  // A revision that is not complete counts as well: no revision is left out.
  virtual void OnRevisions(std::span<const std::shared_ptr<const RevisionEvents>> revisions) = 0;
  virtual void OnCompacted(Revision compacted) = 0;
  // A snapshot was installed: history up to `current` must be read from Reader.
  virtual void OnStateReplaced(Revision current, Revision compacted) = 0;
};

}  // namespace cairn::kv
