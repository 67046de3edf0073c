#include "kv/store/writer.h"

#include <iterator>
#include <string>
#include <utility>

#include "kv/store/count/key_change_log.h"
#include "kv/store/observer.h"
#include "kv/store/range/range_iterator.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/follow_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Widens `within` to a range that contains `key`.
void Include(KeyRange& within, std::string_view key) {
  if (key < within.begin) within.begin = key;
  if (key >= within.end) {
    within.end = key;
    within.end.push_back('\0');  // The smallest key above `key`.
  }
}

// The replaced record with its row in `versions`, and a deletion's own record and row. Earlier releases
// stored no sizes.
std::uint64_t BytesThatDie(std::string_view key, const VersionInfo& replaced, bool deletion) {
  constexpr std::uint64_t kRowBytes = 32;
  constexpr std::uint64_t kUnknownSize = 4 << 10;
  return (replaced.size == 0 ? kUnknownSize : replaced.size) + (deletion ? 3 : 1) * (key.size() + kRowBytes);
}

std::optional<RevisionId> IdOf(const std::optional<VersionInfo>& version) {
  return version ? std::optional(version->id) : std::nullopt;
}

}  // namespace

Writer::Writer(std::shared_ptr<Generation> generation, WriterOptions options)
    : generation_(std::move(generation)),
      options_(std::move(options)),
      batch_(generation_->kv().NewBatch()),
      view_(View::ForWriter(generation_, pending_)),
      state_(generation_->state()),
      compacted_(generation_->compacted()),
      members_(generation_->members()),
      alarms_(generation_->alarms()),
      auth_(generation_->auth()),
      follow_(generation_->follow()),
      digest_parts_(generation_->digest_parts()) {
  if (StoreObserver* observer = generation_->options().observer) observer->OnGeneration(generation_);
}

absl::Status Writer::Put(std::string_view key, std::string_view value, LeaseId lease,
                         const std::optional<VersionInfo>& previous) {
  const Revision revision = Next(state_.revision);
  return PutRecord({.key = key,
                    .value = value,
                    .create = previous ? previous->create : revision,
                    .mod = revision,
                    .version = previous ? previous->version + 1 : 1,
                    .lease = lease},
                   previous);
}

absl::Status Writer::PutRecord(const KeyValueView& kv, const std::optional<VersionInfo>& previous) {
  std::uint64_t replaced_hash = 0;
  if (previous) {
    CAIRN_ASSIGN_OR_RETURN(replaced_hash, HashOfRecord(*previous));
  }
  CAIRN_RETURN_IF_ERROR(ChargeQuota(kv, /*deletion=*/false, previous));
  const VersionInfo info{.create = kv.create, .version = kv.version, .lease = kv.lease};
  row_.assign(schema::ChangeHead(schema::ChangeKind::kPut, IdOf(previous)));
  const std::size_t head = row_.size();
  const std::size_t size = head + KeyValueSize(kv);
  if (size >= RecordArena::kSharedBelow)
    row_.shrink_to_fit();  // The event keeps it, and growth would double it.
  row_.reserve(size);
  AppendKeyValue(row_, kv);
  if (!previous) ++live_keys_added_;
  const LeaseId old_lease = previous ? previous->lease : LeaseId{0};
  if (old_lease != kv.lease) {
    Detach(old_lease, kv.key);
    Attach(kv.lease, kv.key);
  }
  sum_added_ += AppendChange(kv.key, head, info, previous) - replaced_hash;
  return absl::OkStatus();
}

absl::Status Writer::Delete(std::string_view key, const VersionInfo& previous) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t hash, HashOfRecord(previous));
  const KeyValueView tombstone{.key = key, .value = {}, .mod = Next(state_.revision)};
  CAIRN_RETURN_IF_ERROR(ChargeQuota(tombstone, /*deletion=*/true, previous));
  row_.assign(schema::ChangeHead(schema::ChangeKind::kDeletion, previous.id));
  const std::size_t head = row_.size();
  AppendKeyValue(row_, tombstone);
  --live_keys_added_;
  Detach(previous.lease, key);
  AppendChange(key, head, {.deletion = true}, previous);
  sum_added_ -= hash;
  return absl::OkStatus();
}

absl::StatusOr<std::uint64_t> Writer::HashOfRecord(const VersionInfo& info) const {
  if (info.hash != 0) return info.hash;
  CAIRN_PROBE("writer_reads_a_record_for_its_hash");
  CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view_.RecordOf(info));
  return Checksum(record.bytes());
}

void Writer::Attach(LeaseId lease, std::string_view key) {
  if (lease == LeaseId{0}) return;
  batch_->Put(Family::kLease, schema::AttachedRow(lease, key), {});
  attached_in_batch_.insert(lease);
}

void Writer::Detach(LeaseId lease, std::string_view key) {
  if (lease == LeaseId{0}) return;
  batch_->Delete(Family::kLease, schema::AttachedRow(lease, key));
  attached_in_batch_.insert(lease);
}

void Writer::GrantLease(LeaseId id, const GrantedLease& lease, std::string_view user) {
  if (StoreObserver* observer = generation_->options().observer)
    observer->OnLease(*this, id, lease.ttl_seconds);
  generation_->leases().Add(id, lease, user);
  sum_added_ += HashOf(id, lease);
  batch_->Put(Family::kLease, schema::LeaseRow(id), schema::EncodeLease(lease));
}

void Writer::SetLeaseDeadline(LeaseId id, ClusterTime deadline) {
  const std::optional<GrantedLease> before = leases().Find(id);
  CAIRN_ASSERT(before.has_value(), "no lease {} to renew", id);
  const GrantedLease lease{.ttl_seconds = before->ttl_seconds, .deadline = deadline};
  generation_->leases().SetDeadline(id, deadline);
  sum_added_ += HashOf(id, lease) - HashOf(id, *before);
  batch_->Put(Family::kLease, schema::LeaseRow(id), schema::EncodeLease(lease));
}

void Writer::RemoveLease(LeaseId id) {
  unsplittable_ = true;
  const std::optional<GrantedLease> lease = leases().Find(id);
  CAIRN_ASSERT(lease.has_value(), "no lease {} to end", id);
  sum_added_ -= HashOf(id, *lease);
  if (StoreObserver* observer = generation_->options().observer) observer->OnLease(*this, id, 0);
  generation_->leases().Remove(id);
  batch_->Delete(Family::kLease, schema::LeaseRow(id));
}

void Writer::OpenSession(SessionId id, const SessionState& session) {
  unsplittable_ = true;
  generation_->sessions().Add(id, session);
  sum_added_ += HashOf(id, session);
  batch_->Put(Family::kSession, schema::SessionRow(id), schema::EncodeSession(session));
}

void Writer::SetSessionDeadline(SessionId id, ClusterTime deadline) {
  unsplittable_ = true;
  const SessionState* session = sessions().Find(id);
  CAIRN_ASSERT(session != nullptr, "no session {} to renew", id);
  sum_added_ -= HashOf(id, *session);
  generation_->sessions().SetDeadline(id, deadline);
  sum_added_ += HashOf(id, *session);
  batch_->Put(Family::kSession, schema::SessionRow(id), schema::EncodeSession(*session));
}

void Writer::RemoveSession(SessionId id) {
  unsplittable_ = true;
  const SessionState* session = sessions().Find(id);
  CAIRN_ASSERT(session != nullptr, "no session {} to end", id);
  sum_added_ -= HashOf(id, *session);
  for (const auto& [sequence, response] : session->responses)
    sum_added_ -= HashOfResponse(id, sequence, response);
  generation_->responses().RemoveSession(id, *batch_);
  generation_->sessions().Remove(id);
  batch_->Delete(Family::kSession, schema::SessionRow(id));
}

void Writer::CacheResponse(SessionId id, std::uint64_t sequence, const schema::CachedResponse& response) {
  unsplittable_ = true;
  const SessionState* session = sessions().Find(id);
  CAIRN_ASSERT(session != nullptr, "no session {} to cache a response for", id);
  for (const auto& [earlier, evicted] : session->responses) {
    if (earlier > response.acknowledged) break;
    sum_added_ -= HashOfResponse(id, earlier, evicted);
  }
  generation_->sessions().Acknowledge(id, response.acknowledged);
  std::string encoded = schema::EncodeResponse(response);
  sum_added_ += HashOfResponse(id, sequence, encoded);
  generation_->responses().Add(id, sequence, encoded);
  generation_->sessions().CacheResponse(id, sequence, std::move(encoded));
}

absl::Status Writer::CommitPendingAttachments(std::span<const LeaseId> ids) {
  CAIRN_ASSERT(between_entries(), "the entry after {} has begun", state_.applied.index);
  for (const LeaseId id : ids) {
    if (attached_in_batch_.contains(id)) return Commit();
  }
  return absl::OkStatus();
}

std::uint64_t Writer::AppendChange(std::string_view key, std::size_t head, const VersionInfo& info,
                                   const std::optional<VersionInfo>& previous) {
  const Revision revision = Next(state_.revision);
  if (!open_) {
    open_.emplace();
    open_->events = arena_.MakeShared<RevisionEvents>();
    open_->events->revision = revision;
  }
  VersionInfo version = info;
  version.id = {.main = revision, .sub = open_->changes++};
  // One checksum serves both the watch payload and the state digest.
  const std::uint64_t checksum = Checksum(std::string_view(row_).substr(head));
  if (!info.deletion) {
    version.hash = checksum;
    version.size = static_cast<std::uint32_t>(row_.size() - head);
  }
  batch_->Put(Family::kRevisions, schema::RevisionKey(version.id), row_);
  generation_->records().Insert(version.id, row_);
  generation_->index().Insert(key, version, previous);
  if (previous) generation_->CountReplaced(BytesThatDie(key, *previous, info.deletion));
  if (info.deletion || !previous) generation_->key_changes().Append(revision, key, info.deletion ? -1 : 1);
  Payload record = Retain(head, checksum);
  const KeyValueView retained = *DecodeKeyValue(record.bytes());
  Event event{.id = version.id,
              .deletion = info.deletion,
              .record = std::move(record),
              .key = retained.key,
              .previous = IdOf(previous)};
  pending_.push_back(event);
  CollectEvent(std::move(event));
  return checksum;
}

Payload Writer::Retain(std::size_t head, std::uint64_t checksum) {
  if (row_.size() < RecordArena::kSharedBelow)
    return arena_.Copy(std::string_view(row_).substr(head), checksum);
  auto owner = std::make_shared<const std::string>(std::move(row_));
  row_.clear();
  const std::string_view record = std::string_view(*owner).substr(head);
  return Payload::FromParts(std::move(owner), record, checksum);
}

// Keeps the event for the feed, until the revision exceeds `feed_bytes`.
void Writer::CollectEvent(Event event) {
  RevisionEvents& collected = *open_->events;
  if (!collected.complete) return Include(*collected.within, event.key);
  open_->bytes += sizeof(Event) + event.record.size();
  collected.events.push_back(std::move(event));
  if (open_->bytes <= options_.feed_bytes) return;
  CAIRN_PROBE("writer_revision_too_large_to_feed");
  collected.complete = false;
  collected.within = KeyRange::FromRequest(collected.events.front().key, {});
  for (const Event& change : collected.events) Include(*collected.within, change.key);
  collected.events.clear();  // Also frees the memory.
}

absl::Status Writer::SplitIfLarge() {
  CAIRN_ASSERT(!unsplittable_, "the entry after {} cannot be split any more", state_.applied.index);
  if (!full()) return absl::OkStatus();
  CAIRN_PROBE("writer_splits_a_request");
  // The state row still names the previous entry. After a crash these changes lie above the stored revision,
  // and Generation::RollBackPartialRequest() removes them.
  CAIRN_RETURN_IF_ERROR(WriteBatchOut());
  // Publishes the batch's complete entries without waiting for the end of this request.
  Publish();
  if (options_.between_batches) {
    CAIRN_RETURN_IF_ERROR(options_.between_batches());
    RefreshView();
  }
  return absl::OkStatus();
}

void Writer::SetCompacted(Revision compacted) {
  CAIRN_ASSERT(compacted > compacted_, "compacted {} after {}", compacted, compacted_);
  compacted_ = compacted;
  compacted_changed_ = true;
  generation_->quotas().StoreWithNextBatch();
  digest_parts_.compacted = compacted;
  batch_->Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(compacted));
}

void Writer::SetMembers(Members members) {
  batch_->Put(Family::kMeta, schema::kMembersRow, schema::EncodeMembers(members));
  digest_parts_.members = schema::HashOfMembers(members);
  members_ = std::make_shared<const Members>(std::move(members));
  members_changed_ = true;
}

void Writer::SetAlarms(Alarms alarms) {
  const std::string row = schema::EncodeAlarms(alarms);
  batch_->Put(Family::kMeta, schema::kAlarmsRow, row);
  digest_parts_.alarms = Checksum(row);
  alarms_ = std::make_shared<const Alarms>(std::move(alarms));
  alarms_changed_ = true;
}

void Writer::RaiseClusterVersion(ClusterVersion version) {
  if (StoreObserver* observer = generation_->options().observer) observer->OnClusterVersion(*this, version);
  schema::PutClusterVersion(version, *batch_);
  digest_parts_.cluster_version = version;
  if (version >= kClusterVersionWithSizes) generation_->quotas().TrackLiveBytes();
}

void Writer::SetAuth(auth::State state) {
  CAIRN_ASSERT(cluster_version() >= kClusterVersionWithAuth, "cluster version {}", cluster_version());
  if (StoreObserver* observer = generation_->options().observer) observer->OnAuth(*this, state);
  digest_parts_.auth += schema::PutAuth(*auth_, state, *batch_);
  auth_ = std::make_shared<const auth::State>(std::move(state));
  auth_changed_ = true;
}

absl::StatusOr<std::int64_t> Writer::VersionBytesOf(std::string_view key, const VersionInfo& info) const {
  if (const auto bytes = schema::IndexedVersionBytes(key, info)) return *bytes;
  CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view_.RecordOf(info));
  const std::optional<KeyValueView> kv = DecodeKeyValue(record.bytes());
  if (!kv) return schema::MalformedRecord(info.id);
  return VersionBytes(key, kv->value);
}

absl::Status Writer::ChargeQuota(const KeyValueView& kv, bool deletion,
                                 const std::optional<VersionInfo>& previous) {
  if (quotas().table().empty()) return absl::OkStatus();
  std::optional<std::int64_t> replaced_bytes;
  if (previous) replaced_bytes = 0;
  if (previous && cluster_version() >= kClusterVersionWithSizes && quotas().Covering(kv.key) != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(replaced_bytes, VersionBytesOf(kv.key, *previous));
  }
  generation_->quotas().Charge(kv, deletion, replaced_bytes);
  return absl::OkStatus();
}

absl::Status Writer::SetQuota(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys) {
  CAIRN_ASSERT(cluster_version() >= kClusterVersionWithQuotas && !open_, "cluster version {}",
               cluster_version());
  Revision hidden_through{0};
  if (generation_->quotas().table().Find(prefix) == nullptr) {
    KeyBudget budget = KeyBudget::Unlimited();
    const RangeIterator keys(view_, KeyRange::FromPrefix(std::string(prefix)), before_request(), budget);
    CAIRN_RETURN_IF_ERROR(keys.status());
    if (!keys.Valid()) hidden_through = keys.last_deletion();
  }
  const PrefixQuota& quota =
      generation_->quotas().Set(prefix, max_bytes, max_keys, hidden_through, state_, *batch_);
  if (cluster_version() >= kClusterVersionWithSizes) generation_->quotas().TrackLiveBytes();
  if (StoreObserver* observer = generation_->options().observer) observer->OnQuota(*this, prefix, &quota);
  return absl::OkStatus();
}

void Writer::RemoveQuota(std::string_view prefix) {
  if (StoreObserver* observer = generation_->options().observer) observer->OnQuota(*this, prefix, nullptr);
  generation_->quotas().Remove(prefix, *batch_);
}

void Writer::SetFollow(FollowState state) {
  batch_->Put(Family::kMeta, schema::kFollowRow, schema::EncodeFollow(state));
  follow_ = std::move(state);
  follow_changed_ = true;
}

void Writer::AdvanceTo(Revision revision) {
  if (revision > state_.revision) EndRevision();
  if (revision <= state_.revision) return;
  unsplittable_ = true;
  state_.revision = revision;
  visible_.skipped = true;
}

void Writer::PutCommandPart(std::uint32_t number, std::string_view bytes) {
  batch_->Put(Family::kMeta, schema::CommandPartRow(number), bytes);
}

absl::StatusOr<std::string> Writer::TakeCommandParts(std::uint32_t count) {
  CAIRN_RETURN_IF_ERROR(Commit());
  unsplittable_ = true;
  std::string joined;
  for (std::uint32_t number = 0;; ++number) {
    const std::string row = schema::CommandPartRow(number);
    CAIRN_ASSIGN_OR_RETURN(const auto part, generation_->kv().Get(Family::kMeta, row));
    if (part == nullptr) return joined;
    if (number < count) joined += part->bytes();
    batch_->Delete(Family::kMeta, row);
  }
}

void Writer::EndRevision() {
  if (!open_) return;
  unsplittable_ = true;
  state_.revision = Next(state_.revision);
  complete_.push_back(std::move(open_->events));
  open_.reset();
  StampRevision();
}

void Writer::StampRevision() {
  if (stamp_ == Stamp{}) return;
  schema::StampRow& row = generation_->open_stamps();
  if (!std::exchange(reading_counted_, true)) stamp_.time = row.clock.Advance(state_.revision, stamp_.time);
  schema::AppendStamp(row, state_.revision, stamp_, *batch_);
  stamps_changed_ = true;
}

void Writer::EndEntry(raft::EntryId id, ClusterTime time) {
  CAIRN_ASSERT(id.index > state_.applied.index, "entry {} after {}", id.index, state_.applied.index);
  CAIRN_ASSERT(time >= state_.time, "cluster time fell from {} to {} at entry {}", state_.time, time,
               id.index);
  EndRevision();
  stamp_ = {};
  state_.applied = id;
  state_.time = time;
  state_.live_keys += std::exchange(live_keys_added_, 0);
  state_.sum += std::exchange(sum_added_, 0);
  generation_->quotas().EndEntry();
  digest_parts_.quotas = quotas().hash();
  digests_.push_back(DigestOf(state_, digest_parts_));
  unsplittable_ = false;
}

// Writes the changes in one atomic batch with the state row, which names the last completely applied entry.
// After a crash the log is replayed from that entry on. If the row could become durable before the changes,
// the replay would skip entries; if after them, it would apply entries twice. Cached responses are in the
// batch for the same reason. Only the first changes of a split request precede their row, and
// Generation::RollBackPartialRequest() removes those.
absl::Status Writer::WriteBatchOut() {
  generation_->responses().PutInto(*batch_);
  generation_->quotas().MaybeStore(state_.revision, *batch_);
  if (std::exchange(stamps_changed_, false))
    batch_->Put(Family::kStamps, schema::kOpenStampRow, schema::EncodeStampRow(generation_->open_stamps()));
  batch_->Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state_));
  generation_->GrowTail(batch_->bytes());
  CAIRN_RETURN_IF_ERROR(generation_->kv().Write(*batch_));
  batch_->Clear();
  pending_.clear();  // The store has these records now.
  attached_in_batch_.clear();
  return absl::OkStatus();
}

absl::Status Writer::Commit() {
  CAIRN_ASSERT(!open_, "committed in the middle of an entry, after {}", state_.applied.index);
  CAIRN_RETURN_IF_ERROR(WriteBatchOut());
  Publish();
  return absl::OkStatus();
}

void Writer::Publish() {
  // The compact revision goes first: at worst, a reader rejects an old revision slightly early.
  if (std::exchange(compacted_changed_, false)) {
    generation_->PublishCompacted(compacted_);
    visible_.compacted = compacted_;
  }
  if (std::exchange(members_changed_, false)) generation_->PublishMembers(members_);
  if (std::exchange(alarms_changed_, false)) generation_->PublishAlarms(alarms_);
  generation_->PublishClusterVersion(cluster_version());
  // Before the revision: a reader that sees a write must also see every revocation before it.
  if (std::exchange(auth_changed_, false)) generation_->PublishAuth(auth_);
  generation_->digests().Append(state_.applied.index, digests_);
  digests_.clear();
  generation_->Publish(state_);
  if (std::exchange(follow_changed_, false)) generation_->PublishFollow(follow_);
  visible_.revisions.insert(visible_.revisions.end(), std::make_move_iterator(complete_.begin()),
                            std::make_move_iterator(complete_.end()));
  complete_.clear();
}

Writer::Visible Writer::TakeVisible() { return std::exchange(visible_, {}); }

}  // namespace cairn::kv
