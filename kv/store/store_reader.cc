#include "kv/store/store_reader.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/store/attached_keys.h"
#include "kv/store/compare.h"
#include "kv/store/crc32c.h"
#include "kv/store/deletion_price.h"
#include "kv/store/range/range_query.h"
#include "kv/store/schema/schema.h"
#include "kv/store/stamps/read_stamps.h"
#include "kv/store/view.h"
#include "raft/base/checksum.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Per-row overhead, so that many small changes also count towards the limit.
constexpr std::size_t kRowBytes = 32;
// The index lists versions newest first, so each read repeats the lookups of those it has not reached.
constexpr std::size_t kMaxIndexedChanges = 4096;

// Calls `take(id, change, kv)` for each change from `from` to the end of revision `to`, until it returns
// false.
template <typename Take>
absl::Status ForEachChange(const View& view, RevisionId from, Revision to, Take&& take) {
  const std::string lower = schema::RevisionKey(std::max(from, RevisionId{}));
  const auto cursor = view.kv().NewCursor(
      Family::kRevisions, {.lower = lower, .upper = schema::RevisionKey({.main = Next(to), .sub = 0})},
      view.snapshot());
  for (cursor->Seek(lower); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
    if (!kv) return schema::MalformedRecord(id);
    CAIRN_ASSIGN_OR_RETURN(const bool proceed, take(id, change, *kv));
    if (!proceed) return absl::OkStatus();
  }
  return cursor->status();
}

Event MakeEvent(RevisionId id, const schema::Change& change) {
  auto bytes = std::make_shared<const std::string>(change.record);
  const std::string_view record = *bytes;
  return {.id = id,
          .deletion = change.deletion,
          .record = Payload::FromParts(std::move(bytes), record, Checksum(record)),
          .key = DecodeKeyValue(record)->key,
          .previous = change.previous};
}

absl::StatusOr<bool> IsLiveAtCompactRevision(const View& view, const schema::Change& change, RevisionId id) {
  if (change.deletion) return false;
  const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
  if (!kv) return schema::MalformedRecord(id);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                         view.Lookup(kv->key, schema::EndOf(view.compacted())));
  return live && live->id == id;
}

Revision LastToRead(const View& view, const HistoryLimits& limits) {
  return std::min(view.current(), limits.last.value_or(view.current()));
}

// The changes of `key`, oldest first, or nullopt if there are too many.
absl::StatusOr<std::optional<std::vector<VersionInfo>>> IndexedChanges(const View& view, std::string_view key,
                                                                       RevisionId from, Revision last) {
  std::vector<VersionInfo> changes;
  for (RevisionId at = schema::EndOf(last); at >= from;) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> change, view.LastChange(key, at));
    if (!change || change->id < from) break;
    if (changes.size() == kMaxIndexedChanges) return std::nullopt;
    changes.push_back(*change);
    at = change->id;
    at = at.sub > 0 ? RevisionId{.main = at.main, .sub = at.sub - 1} : schema::EndOf(Previous(at.main));
  }
  std::ranges::reverse(changes);
  return changes;
}

absl::StatusOr<HistoryChunk> ReadIndexedChanges(const View& view, std::span<const VersionInfo> changes,
                                                const HistoryLimits& limits) {
  HistoryChunk chunk{.next = {.main = Next(LastToRead(view, limits))}};
  std::shared_ptr<RevisionEvents> open;
  std::size_t bytes = 0;
  for (const VersionInfo& change : changes) {
    if (open == nullptr || open->revision != change.id.main) {
      if (bytes > limits.bytes) {
        chunk.next = {.main = change.id.main};
        break;
      }
      open = std::make_shared<RevisionEvents>(RevisionEvents{.revision = change.id.main, .events = {}});
      chunk.revisions.push_back(open);
    }
    CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view.RecordOf(change));
    open->events.push_back(MakeEvent(change.id, record.change()));
    bytes += kRowBytes + record.bytes().size();
  }
  return chunk;
}

// Adds every change that it passes to `scanned`, unless that is null.
absl::StatusOr<HistoryChunk> ScanHistory(const View& view, RevisionId from, const KeyRange* range,
                                         const HistoryLimits& limits,
                                         ScannedKeys::Builder* scanned = nullptr) {
  const Revision last = LastToRead(view, limits);
  HistoryChunk chunk{.next = {.main = Next(last)}};
  std::shared_ptr<RevisionEvents> open;  // The last of `chunk.revisions`, still growing.
  std::optional<Revision> revision;      // The revision being scanned.
  std::size_t revisions = 0;
  std::size_t bytes = 0;
  std::size_t revision_bytes = 0;
  CAIRN_RETURN_IF_ERROR(ForEachChange(
      view, from, last,
      [&](RevisionId id, const schema::Change& change, const KeyValueView& kv) -> absl::StatusOr<bool> {
        if (revision != id.main) {
          if (revision && (revisions >= limits.revisions || bytes >= limits.bytes)) {
            chunk.next = {.main = id.main};
            return false;
          }
          revision = id.main;
          ++revisions;
          revision_bytes = 0;
        } else if (revision_bytes >= limits.revision_bytes) {
          chunk.next = id;
          return false;
        }
        bytes += kRowBytes + change.record.size();
        revision_bytes += kRowBytes + change.record.size();
        if (scanned != nullptr) scanned->Add(id, kv.key);
        if (range != nullptr && !range->Contains(kv.key)) return true;
        if (open == nullptr || open->revision != id.main) {
          open = std::make_shared<RevisionEvents>(RevisionEvents{.revision = id.main, .events = {}});
          chunk.revisions.push_back(open);
        }
        open->events.push_back(MakeEvent(id, change));
        return true;
      }));
  if (chunk.next.sub != 0) CAIRN_PROBE("history_read_ends_inside_a_revision");
  return chunk;
}

// Whether looking up `matches` records costs less than scanning `changes`.
bool IsSparse(std::size_t matches, std::size_t changes) { return matches <= changes / 8; }

absl::StatusOr<HistoryChunk> ScanAndShare(const View& view, RevisionId from, const KeyRange& range,
                                          const HistoryLimits& limits, HistoryScans& scans) {
  ScannedKeys::Builder scanned;
  CAIRN_ASSIGN_OR_RETURN(HistoryChunk chunk, ScanHistory(view, from, &range, limits, &scanned));
  std::size_t matches = 0;
  for (const auto& revision : chunk.revisions) matches += revision->events.size();
  // A watch of most changes would only lose time by sorting them.
  if (scanned.size() > 0 && IsSparse(matches, scanned.size()))
    scans.Add(std::move(scanned).Finish(from, chunk.next));
  return chunk;
}

absl::StatusOr<HistoryChunk> ReadSharingScans(const View& view, RevisionId from, const KeyRange& range,
                                              const HistoryLimits& limits, HistoryScans& scans) {
  constexpr int kMaxParts = 256;  // Bounds the time of one read.
  HistoryChunk chunk{.next = from};
  std::shared_ptr<RevisionEvents> open;  // The last of `chunk.revisions`, still growing.
  std::size_t bytes = 0;
  for (int parts = 0; parts < kMaxParts && bytes < limits.bytes && chunk.revisions.size() < limits.revisions;
       ++parts) {
    const std::shared_ptr<const ScannedKeys> part = scans.Containing(chunk.next);
    // Another thread may have scanned with a newer view.
    if (part == nullptr || part->end() > RevisionId{.main = Next(view.current())}) break;
    const std::vector<RevisionId> matches = part->Find(range, chunk.next);
    if (!IsSparse(matches.size(), part->size())) break;
    CAIRN_PROBE("history_read_uses_a_shared_scan");
    for (const RevisionId id : matches) {
      if (open == nullptr || open->revision != id.main) {
        open = std::make_shared<RevisionEvents>(RevisionEvents{.revision = id.main, .events = {}});
        chunk.revisions.push_back(open);
      }
      CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view.RecordOf({.id = id}));
      open->events.push_back(MakeEvent(id, record.change()));
      bytes += kRowBytes + record.bytes().size();
    }
    chunk.next = part->end();
  }
  if (chunk.next == from) return ScanAndShare(view, from, range, limits, scans);
  return chunk;
}

}  // namespace

absl::StatusOr<HistoryChunk> ReadHistoryOf(const View& view, RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits) {
  if (from.main < view.compacted()) return errors::Compacted();
  if (limits.last && range != nullptr && range->IsSingle()) {
    CAIRN_ASSIGN_OR_RETURN(const auto changes,
                           IndexedChanges(view, range->begin, from, LastToRead(view, limits)));
    if (changes) return ReadIndexedChanges(view, *changes, limits);
  }
  return ScanHistory(view, from, range, limits);
}

absl::StatusOr<Reader::Hash> HashHistory(const View& view, Revision revision) {
  const Revision compacted = view.compacted();
  CAIRN_RETURN_IF_ERROR(CheckReadable(revision, view.current(), compacted));
  if (revision.value() <= 0) revision = view.current();
  // Members remove dead records at their own pace, so the hash must exclude them.
  std::uint32_t hash = 0;
  const auto cursor = view.kv().NewCursor(Family::kRevisions,
                                          {.lower = "",
                                           .upper = schema::RevisionKey({.main = Next(revision), .sub = 0}),
                                           .cache = CacheUse::kBypass},
                                          view.snapshot());
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    const std::string_view row_key = cursor->key();
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(row_key));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    if (id.main < compacted) {
      CAIRN_ASSIGN_OR_RETURN(const bool counts, IsLiveAtCompactRevision(view, change, id));
      if (!counts) continue;
    }
    hash = ExtendCrc32c(hash, row_key);
    hash = ExtendCrc32c(hash, change.deletion ? "-" : "+");
    hash = ExtendCrc32c(hash, change.record);
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return Reader::Hash{.hash = hash, .current = view.current(), .hashed = revision, .compacted = compacted};
}

namespace {

// Numbers of TxnResponse's and ResponseOp's fields.
constexpr std::uint32_t kHeader = 1;
constexpr std::uint32_t kSucceeded = 2;
constexpr std::uint32_t kResponses = 3;
constexpr std::uint32_t kResponseRange = 1;

// At least a millisecond has passed since `time`, so even a new lease has less than its full TTL.
std::int64_t RemainingSeconds(const GrantedLease& lease, ClusterTime time) {
  if (lease.deadline <= time) return 0;
  return static_cast<std::int64_t>((lease.deadline.value() - time.value() - 1) / 1000);
}

}  // namespace

Revision StoreReader::current_revision() const { return generation_()->current(); }
Revision StoreReader::compacted_revision() const { return generation_()->compacted(); }

absl::StatusOr<EncodedResponse> StoreReader::Range(const etcdserverpb::RangeRequest& request,
                                                   const ReadLimits& limits) {
  const std::shared_ptr<Generation> generation = generation_();
  KeyBudget budget(limits.max_keys, limits.cancelled);
  ResponseReservation uncounted;
  MessageWriter out(generation->options().pin_bytes);
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation, limits.in_memory));
  // Outside a transaction, a negative revision means the current one.
  CAIRN_RETURN_IF_ERROR(CheckReadable(Revision{std::max<std::int64_t>(request.revision(), 0)}, view.current(),
                                      view.compacted()));
  CAIRN_RETURN_IF_ERROR(
      AppendRange(view, request, schema::EndOf(view.current()),
                  {.max_bytes = limits.max_bytes,
                   .budget = budget,
                   .reservation = limits.reservation != nullptr ? *limits.reservation : uncounted},
                  out));
  operation_counts_.Add({.ranges = 1});
  return EncodedResponse{.revision = view.current(), .body = std::move(out).Finish()};
}

absl::StatusOr<std::unique_ptr<RangeCursor>> StoreReader::OpenRange(const etcdserverpb::RangeRequest& request,
                                                                    const StreamLimits& limits) {
  auto cursor = OpenRangeCursor(generation_, sort_memory_, idle_views_, request, limits);
  if (cursor.ok()) operation_counts_.Add({.ranges = 1});
  return cursor;
}

absl::StatusOr<EncodedResponse> StoreReader::ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                                                         const ReadLimits& limits) {
  const std::shared_ptr<Generation> generation = generation_();
  KeyBudget budget(limits.max_keys, limits.cancelled);
  ResponseReservation uncounted;
  ResponseReservation& reservation = limits.reservation != nullptr ? *limits.reservation : uncounted;
  MessageWriter out(generation->options().pin_bytes);
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation, limits.in_memory));
  const RevisionId now = schema::EndOf(view.current());
  CAIRN_ASSIGN_OR_RETURN(const bool succeeded, ComparesHold(view, request, now, budget));
  const auto& ops = succeeded ? request.success() : request.failure();
  for (const etcdserverpb::RequestOp& op : ops) {
    if (!op.has_request_range()) return absl::InvalidArgumentError("the transaction does more than read");
    CAIRN_RETURN_IF_ERROR(
        CheckReadable(Revision{op.request_range().revision()}, view.current(), view.compacted()));
  }
  out.Int(kSucceeded, succeeded ? 1 : 0);
  for (const etcdserverpb::RequestOp& op : ops) {
    MessageWriter range(out.pin_bytes());
    range.Message(kHeader, InnerHeader(view.current()));
    const std::size_t remaining = limits.max_bytes - std::min(limits.max_bytes, out.bytes());
    CAIRN_RETURN_IF_ERROR(AppendRange(view, op.request_range(), now,
                                      {.max_bytes = remaining, .budget = budget, .reservation = reservation},
                                      range));
    MessageWriter response(out.pin_bytes());
    response.Message(kResponseRange, std::move(range));
    out.Message(kResponses, std::move(response));
    reservation.Add(out, 0);
    CAIRN_RETURN_IF_ERROR(reservation.failure());
  }
  operation_counts_.Add({.ranges = static_cast<std::uint64_t>(request.compare_size() + ops.size())});
  return EncodedResponse{.revision = view.current(), .body = std::move(out).Finish()};
}

absl::StatusOr<HistoryChunk> StoreReader::ReadHistory(RevisionId from, const KeyRange* range,
                                                      const HistoryLimits& limits) {
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation_()));
  // A member may have removed some changes of the compact revision itself.
  if (!limits.shares_scans || range == nullptr || limits.last || from.main <= view.compacted())
    return ReadHistoryOf(view, from, range, limits);
  return ReadSharingScans(view, from, *range, limits, CachesOf(view.generation())->scans);
}

absl::StatusOr<std::vector<StampRun>> StoreReader::ReadStamps(Revision first, Revision last,
                                                              std::size_t max_runs) {
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation_()));
  return ReadStampsOf(view, first, last, max_runs);
}

std::shared_ptr<StoreReader::CatchUpCaches> StoreReader::CachesOf(
    const std::shared_ptr<Generation>& generation) {
  const absl::MutexLock lock(&mu_);
  if (caches_generation_.lock() != generation) {
    caches_generation_ = generation;
    caches_ = std::make_shared<CatchUpCaches>(generation->options());
  }
  return caches_;
}

absl::StatusOr<std::optional<Payload>> StoreReader::RecordBefore(Revision revision, RevisionId replaced) {
  const std::shared_ptr<Generation> generation = generation_();
  // A dead record may stay on one member and not on another.
  if (revision <= generation->compacted() && revision <= generation->compactor().status().done)
    return std::nullopt;
  // Records are immutable, so no view is needed.
  if (replaced.main < revision && revision > generation->compacted()) {  // The cache keeps compacted rows.
    const auto cache = generation->records().Pin();
    RecordReadahead::Row row{.owner = nullptr, .bytes = cache->Find(replaced)};
    // Below the compact revision a scan would mostly meet dead records.
    if (row.bytes.empty() && replaced.main > generation->compacted())
      row = CachesOf(generation)->readahead.Find(generation->kv(), replaced);
    if (!row.bytes.empty()) {
      CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(row.bytes));
      return std::optional(Payload::FromString(std::string(change.record)));
    }
  }
  CAIRN_ASSIGN_OR_RETURN(const auto pinned,
                         generation->kv().Get(Family::kRevisions, schema::RevisionKey(replaced)));
  if (pinned == nullptr) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(pinned->bytes()));
  if (replaced.main < revision) return std::optional(Payload::FromString(std::string(change.record)));
  const std::optional<KeyValueView> made = DecodeKeyValue(change.record);
  if (!made) return absl::DataLossError("store: a record is not a key and value");
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation));
  // Below the compact revision, the index may have kept an older version and not the one that is wanted.
  if (revision <= view.compacted()) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> before,
                         view.Lookup(made->key, schema::EndOf(Previous(revision))));
  if (!before) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<FoundRecord> record, view.Record(before->id));
  if (!record) return std::nullopt;
  return std::optional(Payload::FromString(std::string(record->bytes())));
}

absl::StatusOr<Reader::Hash> StoreReader::HashKv(Revision revision) {
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation_()));
  return HashHistory(view, revision);
}

absl::StatusOr<std::optional<Reader::LeaseStatus>> StoreReader::FindLease(LeaseId id, LeaseKeys keys,
                                                                          const ReadLimits& limits) {
  const std::shared_ptr<Generation> generation = generation_();
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation));
  const std::optional<GrantedLease> lease = generation->leases().Find(id);
  if (!lease) return std::nullopt;
  LeaseStatus status{.granted_ttl = lease->ttl_seconds,
                     .remaining_ttl = RemainingSeconds(*lease, generation->state().time),
                     .keys = {}};
  if (keys == LeaseKeys::kAll) {
    CAIRN_ASSIGN_OR_RETURN(status.keys, AttachedKeys(view, id, limits));
  }
  return status;
}

std::vector<LeaseId> StoreReader::Leases() const { return generation_()->leases().ListByDeadline(); }

absl::StatusOr<std::uint64_t> StoreReader::PriceDeletion(const DeletedKeys& keys, const ReadLimits& limits) {
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation_(), limits.in_memory));
  return kv::PriceDeletion(view, keys, limits);
}

Reader::Sizes StoreReader::sizes() const {
  const std::shared_ptr<Generation> generation = generation_();
  // In this order, a concurrent step of the compactor never makes dead bytes look used.
  const Compactor::Status compactor = generation->compactor().status();
  const std::uint64_t allocated = std::max<std::uint64_t>(generation->kv().total_bytes(), 1);
  const std::uint64_t dead = std::min(compactor.dead_bytes, allocated - 1);
  const auto keys = static_cast<std::uint64_t>(generation->state().live_keys);
  const std::shared_ptr<const KeyIndex::Tables> tables = generation->index().tables();
  std::uint64_t in_key_tables = 0;
  for (const auto& table : tables->unwritten) in_key_tables += table->bytes();
  const std::uint64_t on_disk = std::min(allocated, generation->kv().bytes_on_disk());
  return {.allocated = allocated,
          .in_use = allocated - dead,
          .keys = keys,
          .leases = generation->leases().size(),
          .sessions = generation->sessions().size(),
          .pinned = compactor.obstacle == Compactor::Status::Obstacle::kPinned ? dead : 0,
          .counting = compactor.counting,
          .on_disk = on_disk,
          .unwritten = allocated - on_disk + in_key_tables,
          .price_of_all = PriceOfAllKeys(keys, generation->kv().bytes_of(Family::kIndex) + in_key_tables)};
}

}  // namespace cairn::kv
