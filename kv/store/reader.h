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
#include <variant>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "kv/model/stamp.h"
#include "kv/store/key_budget.h"
#include "kv/store/response/response_memory.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv {

// Operations on keys that were executed together. A comparison counts as a range.
struct KeyOperations {
  std::uint64_t ranges = 0;
  std::uint64_t puts = 0;
  std::uint64_t deletes = 0;
};

// The operations on a store since the process started, as etcd_mvcc_*_total count them. Thread-safe.
struct OperationCounts {
  // As in etcd, only a group of two or more operations counts as a transaction.
  void Add(const KeyOperations& group) {
    if (group.ranges > 0) ranges.fetch_add(group.ranges, std::memory_order_relaxed);
    if (group.puts > 0) puts.fetch_add(group.puts, std::memory_order_relaxed);
    if (group.deletes > 0) deletes.fetch_add(group.deletes, std::memory_order_relaxed);
    if (group.ranges + group.puts + group.deletes > 1) txns.fetch_add(1, std::memory_order_relaxed);
  }

  // Aligned to avoid false sharing between the readers and the applier.
  alignas(64) std::atomic<std::uint64_t> ranges{0};
  alignas(64) std::atomic<std::uint64_t> puts{0};
  std::atomic<std::uint64_t> deletes{0};
  std::atomic<std::uint64_t> txns{0};
};

// The result of a read: the encoded response without its header (field 1), which the API prepends, and the
// revision for that header.
struct EncodedResponse {
  Revision revision;
  EncodedMessage body;
};

// Resource limits of one read.
struct ReadLimits {
  std::size_t max_bytes = std::numeric_limits<std::size_t>::max();  // Response size.
  std::uint64_t max_keys = KeyBudget::kUnlimited;                   // Keys scanned, whether returned or not.
  // Fail with errors::WouldBlock() instead of waiting for the disk.
  bool in_memory = false;
  // Any thread may set the flag to stop the read at the next key.
  const std::atomic<bool>* cancelled = nullptr;
  // Accounts for the response and spills it to files when memory is full. May be null.
  ResponseReservation* reservation = nullptr;
};

// Resource limits of a streamed read.
struct StreamLimits {
  // Memory for results that are not in key order; see Reader::OpenRange(). At least 1 KiB.
  std::size_t sort_bytes = 16 << 20;
  // See ReadLimits::cancelled. Must outlive the cursor.
  const std::atomic<bool>* cancelled = nullptr;
};

// Limits of one RangeCursor::Next() call.
struct PieceLimits {
  std::size_t bytes = 1 << 20;                 // Piece size. A larger key-value gets its own piece.
  std::uint64_t keys = KeyBudget::kUnlimited;  // Keys scanned, not those only counted. REQUIRES: not 0.
};

// Part of an encoded RangeResponse without header. Concatenated, the pieces form the response.
struct RangePiece {
  EncodedMessage body = {};   // Whole fields. If it is empty and not the last, call Next() again.
  bool last = false;          // The last piece ends with `more` and `count`.
  std::size_t collected = 0;  // For an empty piece: bytes buffered for the next one.
  std::string scanned = {};  // For an empty piece in key order: the last key passed, live or deleted, if any.
};

// Streams a Range response of any size, all at one revision despite concurrent writes and compactions. After
// returning a piece it holds no iterator, and it keeps an old view only if a compaction has passed its
// revision. Not thread-safe.
class RangeCursor {
 public:
  virtual ~RangeCursor() = default;

  // For the header: the store's revision when the read began.
  [[nodiscard]] virtual Revision revision() const = 0;

  // Returns the next piece. Errors are final: ResourceExhausted, before the first key, if there is no space
  // to sort; errors::WouldBlock() if cancelled. REQUIRES: no earlier call failed or returned the last piece.
  virtual absl::StatusOr<RangePiece> Next(const PieceLimits& limits) = 0;
};

// Limits of one history read. Scanned changes count even if they do not match.
struct HistoryLimits {
  std::size_t revisions = 0;  // Checked between revisions; at least one revision is read.
  std::size_t bytes = 0;      // Checked between revisions.
  // Ends the read inside a revision that exceeds this size, after at least one change.
  std::size_t revision_bytes = std::numeric_limits<std::size_t>::max();
  // Ends the read after this revision. With it, a single key with few changes is read from the index, and
  // only `bytes` of that key count.
  std::optional<Revision> last = std::nullopt;
  // For a range without `last`: skips what other such reads have found outside of it, which does not count.
  // The result may then reach twice the limits.
  bool shares_scans = false;
};

// Changes from the history, oldest first. The first and last revisions may be partial.
struct HistoryChunk {
  std::vector<std::shared_ptr<const RevisionEvents>> revisions = {};
  // The position to resume from. Above the current revision at the end of the history.
  RevisionId next = {};
};

// The keys of a range, or those attached to a lease.
using DeletedKeys = std::variant<KeyRange, LeaseId>;

// The store's read interface, used by the API and the watch hub. Thread-safe. It survives snapshot installs:
// each call uses the generation that was current when it began.
class Reader {
 public:
  virtual ~Reader() = default;

  [[nodiscard]] virtual Revision current_revision() const = 0;
  [[nodiscard]] virtual Revision compacted_revision() const = 0;  // kNeverCompacted before the first.

  // Returns an etcdserverpb.RangeResponse. Fails with ResourceExhausted above `limits.max_bytes`, with
  // errors::WouldBlock() at the other limits or on cancellation, and with the reservation's failure() if
  // neither memory nor disk has space. REQUIRES: the request is validated and, if linearizable, its read
  // index is applied.
  virtual absl::StatusOr<EncodedResponse> Range(const etcdserverpb::RangeRequest& request,
                                                const ReadLimits& limits) = 0;

  // Streams the same response without a size limit. The cost depends on the order:
  // - ascending keys: one scan, no memory;
  // - descending keys: two scans and a quarter of `limits.sort_bytes`;
  // - any other: one scan and `limits.sort_bytes`. Sort keys (64 bytes each, plus the value if sorting by
  //   value) spill to a file; ResourceExhausted if the disk is full.
  // Returns TooManyRequests() if the shared sort memory is exhausted, and OutOfRange for an unreadable
  // revision. REQUIRES: as for Range(); `request` outlives the cursor.
  virtual absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRange(const etcdserverpb::RangeRequest& request,
                                                                 const StreamLimits& limits) = 0;

  // Returns an etcdserverpb.TxnResponse. All ranges and comparisons share the limits.
  virtual absl::StatusOr<EncodedResponse> ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                                                      const ReadLimits& limits) = 0;

  // Returns the changes in `range` (null: all keys) starting at `from`, up to the limits. Fails with
  // Compacted() if `from` is below the compact revision.
  virtual absl::StatusOr<HistoryChunk> ReadHistory(RevisionId from, const KeyRange* range,
                                                   const HistoryLimits& limits) = 0;

  // Returns the stamps of the revisions from `first` to `last`, ascending. Compacted revisions and those
  // without a stamp are in no run. Known times never decrease, but one may become unknown later (StampClock).
  virtual absl::StatusOr<std::vector<StampRun>> ReadStamps(Revision first, Revision last,
                                                           std::size_t max_runs) = 0;

  // Returns the prev_kv of a watch event: the record of `replaced` or, if `revision` itself wrote that, the
  // key's record before `revision`. Nullopt if there is none or it was compacted.
  virtual absl::StatusOr<std::optional<Payload>> RecordBefore(Revision revision, RevisionId replaced) = 0;

  struct Hash {
    std::uint32_t hash = 0;
    Revision current;
    Revision hashed;
    Revision compacted;
  };
  // Implements Maintenance.HashKV: a CRC-32C of the uncompacted history up to `revision` (0: current). Equal
  // on all members at equal revisions.
  virtual absl::StatusOr<Hash> HashKv(Revision revision) = 0;

  struct LeaseStatus {
    std::int64_t granted_ttl = 0;        // Seconds.
    std::int64_t remaining_ttl = 0;      // Whole seconds; 0 if the lease is overdue but not yet removed.
    std::vector<std::string> keys = {};  // Attached keys, sorted.
  };
  enum class LeaseKeys : std::uint8_t { kNone, kAll };
  // Returns nullopt for an unknown lease, and ResourceExhausted if its keys exceed `limits.max_bytes`;
  // ignores `limits.max_keys`. The remaining TTL uses the cluster time of the last applied entry, which lags
  // by at most half an election timeout while there are leases and a leader.
  virtual absl::StatusOr<std::optional<LeaseStatus>> FindLease(LeaseId id, LeaseKeys keys,
                                                               const ReadLimits& limits) = 0;
  // All leases, earliest deadline first.
  [[nodiscard]] virtual std::vector<LeaseId> Leases() const = 0;

  // The disk space that deleting `keys` takes until a compaction, or any greater value once that exceeds
  // `limits.max_bytes`. Fails with errors::WouldBlock() at the other limits. Deleted keys count
  // towards `limits.max_keys` only with `limits.in_memory`.
  virtual absl::StatusOr<std::uint64_t> PriceDeletion(const DeletedKeys& keys, const ReadLimits& limits) = 0;

  struct Sizes {
    std::uint64_t allocated = 0;
    std::uint64_t in_use = 0;  // Without the dead records, which only wait for a rewrite of their table.
    std::uint64_t keys = 0;
    std::uint64_t leases = 0;
    std::uint64_t sessions = 0;
    std::uint64_t pinned = 0;  // The dead bytes, while a snapshot postpones their return.
    bool counting = false;     // `in_use` still has what the last compaction has made dead.
    std::uint64_t on_disk = 0;
    std::uint64_t unwritten = 0;     // What applied entries have yet to write to the disk.
    std::uint64_t price_of_all = 0;  // About the most that all deletions together can take.
  };
  [[nodiscard]] virtual Sizes sizes() const = 0;

  // The reader counts its successful reads here, and the applier adds what it executes.
  [[nodiscard]] virtual OperationCounts& operation_counts() = 0;
};

// Receives every applied revision; implemented by the watch hub. Calls come from one thread at a time, in
// order, after the change is visible to Reader. They must not block.
class RevisionFeed {
 public:
  virtual ~RevisionFeed() = default;
  // No revision is skipped, even if its events are not `complete`.
  virtual void OnRevisions(std::span<const std::shared_ptr<const RevisionEvents>> revisions) = 0;
  // A snapshot was installed or loaded: history up to `current` must be read from Reader.
  virtual void OnStateReplaced(Revision current, Revision compacted) = 0;
};

}  // namespace cairn::kv
