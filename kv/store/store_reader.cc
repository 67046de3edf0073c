#include "kv/store/store_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/store/attached_keys.h"
#include "kv/store/compare.h"
#include "kv/store/history.h"
#include "kv/store/range/range_query.h"
#include "kv/store/stamps/read_stamps.h"
#include "kv/store/view.h"
#include "raft/base/status.h"

namespace cairn::kv {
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
  return ReadHistoryOf(view, from, range, limits);
}

absl::StatusOr<std::vector<StampRun>> StoreReader::ReadStamps(Revision first, Revision last,
                                                              std::size_t max_runs) {
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation_()));
  return ReadStampsOf(view, first, last, max_runs);
}

std::shared_ptr<RecordReadahead> StoreReader::ReadaheadOf(const std::shared_ptr<Generation>& generation) {
  const absl::MutexLock lock(&mu_);
  if (readahead_generation_.lock() != generation) {
    readahead_generation_ = generation;
    readahead_ = std::make_shared<RecordReadahead>(generation->options().record_cache_bytes / 8);
  }
  return readahead_;
}

absl::StatusOr<std::optional<Payload>> StoreReader::RecordBefore(Revision revision, RevisionId replaced) {
  const std::shared_ptr<Generation> generation = generation_();
  // A dead record may stay on one member and not on another.
  if (revision <= generation->compactor().done()) return std::nullopt;
  // Records are immutable, so no view is needed.
  if (replaced.main < revision && revision > generation->compacted()) {  // The cache keeps compacted rows.
    const auto cache = generation->records().Pin();
    RecordReadahead::Row row{.owner = nullptr, .bytes = cache->Find(replaced)};
    // Below the compact revision a scan would mostly meet dead records.
    if (row.bytes.empty() && replaced.main > generation->compacted())
      row = ReadaheadOf(generation)->Find(generation->kv(), replaced);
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

Reader::Sizes StoreReader::sizes() const {
  const std::shared_ptr<Generation> generation = generation_();
  // In this order, a concurrent step of the compactor never makes dead bytes look used.
  const Compactor& compactor = generation->compactor();
  const bool counting = compactor.counting();
  const std::uint64_t counted = compactor.dead_bytes();
  const std::uint64_t allocated = std::max<std::uint64_t>(generation->kv().total_bytes(), 1);
  const std::uint64_t dead = std::min(counted, allocated - 1);
  return {.allocated = allocated,
          .in_use = allocated - dead,
          .keys = static_cast<std::uint64_t>(generation->state().live_keys),
          .leases = generation->leases().size(),
          .pinned = compactor.pinned() ? dead : 0,
          .counting = counting};
}

}  // namespace cairn::kv
