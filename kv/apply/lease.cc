#include <absl/container/flat_hash_set.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/apply/session.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "kv/model/wire.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/writer.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Counted for each key. It decides which leases an entry expires, so all releases must agree on it.
constexpr std::size_t kAttachedOverhead = 64;

// A seek costs about as much as this many steps.
constexpr int kStepsBeforeSeek = 12;

// A cursor steps over every tombstone up to the next live row. So it is shared only among many leases, within
// a small part of all IDs.
bool AreAdjacent(std::span<const LeaseId> ids) {
  constexpr std::size_t kMinLeases = 64;
  constexpr std::int64_t kMaxSpan = INT64_MAX / 16;
  // The rows of negative IDs sort last.
  return ids.size() >= kMinLeases && std::ranges::is_sorted(ids) && ids.front() > LeaseId{0} &&
         ids.back().value() - ids.front().value() <= kMaxSpan;
}

// Positions a cursor at one lease's rows after another. Leases with close, ascending IDs share the cursor.
class AttachedRowFinder {
 public:
  AttachedRowFinder(OrderedKv& kv, std::span<const LeaseId> ids) : kv_(kv), shared_(AreAdjacent(ids)) {
    if (shared_)
      Open({.lower = schema::AttachedRows(ids.front()).lower,
            .upper = schema::AttachedRows(ids.back()).upper});
  }

  // The cursor may continue beyond `rows`.
  Cursor& MoveTo(const CursorBounds& rows) {
    if (!shared_) Open(rows);
    const auto before = [&] { return cursor_->Valid() && cursor_->key() < rows.lower; };
    for (int step = 0; step < kStepsBeforeSeek && before(); ++step) cursor_->Next();
    if (before()) cursor_->Seek(rows.lower);
    return *cursor_;
  }

 private:
  void Open(const CursorBounds& rows) {
    cursor_ = kv_.NewCursor(Family::kLease, rows);
    cursor_->Seek(rows.lower);
  }

  OrderedKv& kv_;
  const bool shared_;
  std::unique_ptr<Cursor> cursor_;
};

// Deletes one key without splitting the batch.
absl::Status DeleteAttachedKey(ApplyContext& context, LeaseId id, std::string_view key) {
  Writer& writer = context.writer;
  ++context.operations.deletes;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                         writer.view().Lookup(key, writer.including_request()));
  if (!live || live->lease != id) {
    return absl::DataLossError(fmt::format(
        "store: a key of {} bytes is attached to lease {:x}, which its live version does not name",
        key.size(), id.value()));
  }
  return writer.Delete(key, *live);
}

// Deletes the lease's keys in order, in the current revision, which may be split into batches. Returns their
// size in bytes.
absl::StatusOr<std::size_t> DeleteAttached(ApplyContext& context, LeaseId id) {
  Writer& writer = context.writer;
  std::size_t bytes = 0;
  // The cursor reads an implicit snapshot, so it does not see these deletions.
  const CursorBounds rows = schema::AttachedRows(id);
  const auto cursor = writer.view().kv().NewCursor(Family::kLease, rows);
  for (cursor->Seek(rows.lower); cursor->Valid(); cursor->Next()) {
    const std::string_view key = schema::AttachedKey(cursor->key());
    bytes += key.size() + kAttachedOverhead;
    CAIRN_RETURN_IF_ERROR(DeleteAttachedKey(context, id, key));
    CAIRN_RETURN_IF_ERROR(writer.SplitIfLarge());
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return bytes;
}

// Returns the keys of each lease, up to the first lease with which they would exceed `max_bytes` in all.
absl::StatusOr<std::vector<std::vector<std::string>>> ListAttached(const Writer& writer,
                                                                   std::span<const LeaseId> ids,
                                                                   std::size_t max_bytes) {
  std::vector<std::vector<std::string>> listed;
  AttachedRowFinder finder(writer.view().kv(), ids);
  std::size_t bytes = 0;
  for (const LeaseId id : ids) {
    const CursorBounds rows = schema::AttachedRows(id);
    Cursor& cursor = finder.MoveTo(rows);
    std::vector<std::string> keys;
    for (; cursor.Valid() && cursor.key().starts_with(rows.lower); cursor.Next()) {
      bytes += keys.emplace_back(schema::AttachedKey(cursor.key())).size() + kAttachedOverhead;
      if (bytes > max_bytes) return listed;
    }
    CAIRN_RETURN_IF_ERROR(cursor.status());
    listed.push_back(std::move(keys));
  }
  return listed;
}

// Handlers that grant, renew, revoke and expire leases. They use the entry's cluster time, never a local
// clock, so all members expire a lease at the same log index.

// Numbers of the fields of LeaseGrantResponse and LeasesRenewed.
constexpr std::uint32_t kGrantedId = 2;
constexpr std::uint32_t kGrantedTtl = 3;
constexpr std::uint32_t kTtls = 1;

// Budget for the keys that one expiry entry deletes; only its first lease may exceed it. The other leases are
// left for the next entry, which bounds the delay for other requests.
constexpr std::size_t kExpiredLeaseBytes = std::size_t{256} << 10;

std::unique_ptr<KvResult> UndecodableLeaseRequest(const ApplyContext& context) {
  return RejectedResult(context,
                        absl::InvalidArgumentError("the body of the lease request cannot be decoded"));
}

// The number of leases whose keys are prefetched together.
constexpr std::size_t kPrefetchLeases = 64;

void PrefetchAttached(Writer& writer, std::span<const std::vector<std::string>> leases) {
  std::vector<std::string_view> keys;
  for (const auto& attached : leases.first(std::min(kPrefetchLeases, leases.size())))
    keys.insert(keys.end(), attached.begin(), attached.end());
  writer.PrefetchKeys(std::move(keys));
}

void EndExpiredLease(ApplyContext& context, LeaseId id) {
  context.writer.RemoveLease(id);
  context.writer.EndRevision();
  context.CountOperations();
  ++context.leases.revoked;
  if (context.wants_response) ++context.leases.expired;
}

// Expires the first lease, and as many of the following ones as the budget allows.
absl::Status ExpireWithinBudget(ApplyContext& context, std::span<const LeaseId> ids) {
  if (ids.empty()) return absl::OkStatus();
  Writer& writer = context.writer;
  CAIRN_ASSIGN_OR_RETURN(const std::size_t bytes, DeleteAttached(context, ids.front()));
  EndExpiredLease(context, ids.front());
  ids = ids.subspan(1);
  CAIRN_ASSIGN_OR_RETURN(const auto keys,
                         ListAttached(writer, ids, kExpiredLeaseBytes - std::min(kExpiredLeaseBytes, bytes)));
  CAIRN_ASSERT(keys.size() <= ids.size(), "listed={} due={}", keys.size(), ids.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (i % kPrefetchLeases == 0) PrefetchAttached(writer, std::span(keys).subspan(i));
    for (const std::string& key : keys[i]) CAIRN_RETURN_IF_ERROR(DeleteAttachedKey(context, ids[i], key));
    EndExpiredLease(context, ids[i]);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseGrant(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<etcdserverpb::LeaseGrantRequest>(body);
  if (!request || request->id() == 0 || request->ttl() <= 0) return UndecodableLeaseRequest(context);
  if (request->ttl() > kMaxLeaseTtlSeconds) return RejectedResult(context, errors::LeaseTtlTooLarge());
  const LeaseId id{request->id()};
  if (context.writer.leases().Find(id)) return RejectedResult(context, errors::LeaseExists());
  ++context.leases.granted;
  const bool has_tenants = !context.writer.quotas().table().empty();
  context.writer.GrantLease(
      id, {.ttl_seconds = request->ttl(), .deadline = DeadlineAfter(context.time, request->ttl())},
      has_tenants ? context.principal.user : std::string_view());
  MessageWriter out(context.pin_bytes);
  out.Int(kGrantedId, request->id());
  out.Int(kGrantedTtl, request->ttl());
  return FinishResult(context, std::move(out));
}

// Deletes a lease and all its keys at one revision, so no reader sees only some of them. The keys are found
// by a cursor, which does not see the open batch; without committing that first, a key that was just attached
// would outlive its lease. The lease goes last, in the entry's final batch. If it went earlier, a crash could
// restore the keys without it, and the replayed entry would leave them for ever.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseRevoke(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<etcdserverpb::LeaseRevokeRequest>(body);
  if (!request) return UndecodableLeaseRequest(context);
  const LeaseId id{request->id()};
  Writer& writer = context.writer;
  if (!writer.leases().Find(id)) return RejectedResult(context, errors::LeaseNotFound());
  CAIRN_RETURN_IF_ERROR(writer.CommitPendingAttachments({&id, 1}));
  CAIRN_RETURN_IF_ERROR(DeleteAttached(context, id).status());
  writer.RemoveLease(id);
  ++context.leases.revoked;
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseRenew(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::RenewLeases>(body);
  if (!request) return UndecodableLeaseRequest(context);
  std::string ttls;
  for (const std::int64_t number : request->ids()) {
    const LeaseId id{number};
    // A lease is renewable until an entry removes it, even past its deadline: no client has seen it expire.
    const std::optional<GrantedLease> lease = context.writer.leases().Find(id);
    wire::AppendVarint(ttls, lease ? static_cast<std::uint64_t>(lease->ttl_seconds) : 0);
    if (!lease) continue;
    if (context.wants_response) ++context.leases.renewed;
    const ClusterTime deadline = DeadlineAfter(context.time, lease->ttl_seconds);
    if (deadline > lease->deadline) context.writer.SetLeaseDeadline(id, deadline);
  }
  MessageWriter out(context.pin_bytes);
  out.Message(kTtls, ttls);
  return FinishResult(context, std::move(out));
}

// Ends those of the named leases and sessions that are due at the entry's cluster time. The leader's list is
// only a proposal: a renewal may precede this entry in the log, and its client has been promised a full TTL.
// Trusting the list would take a lock from a holder that has renewed in time.
//
// Each lease's keys are deleted at a revision of their own, as in etcd. Ending a lease late is safe, so
// whatever exceeds the entry's budget stays until the leader names it again.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseExpire(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::ExpireLeases>(body);
  if (!request) return UndecodableLeaseRequest(context);
  Writer& writer = context.writer;
  if (writer.alarms().Has(AlarmType::kCorrupt) || SuspendsExpiry(writer.follow().phase))
    return FinishResult(context, MessageWriter(context.pin_bytes));
  // Skips leases that were renewed after this entry was proposed.
  std::vector<LeaseId> ended;
  absl::flat_hash_set<LeaseId> named;
  for (const std::int64_t number : request->ids()) {
    const LeaseId id{number};
    const std::optional<GrantedLease> lease = writer.leases().Find(id);
    const bool due = lease && lease->deadline <= context.time;
    if (due && named.insert(id).second) ended.push_back(id);
  }
  CAIRN_RETURN_IF_ERROR(writer.CommitPendingAttachments(ended));
  CAIRN_RETURN_IF_ERROR(ExpireWithinBudget(context, ended));
  ExpireSessions(context, request->sessions());
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
