#include "kv/store/generation.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "kv/model/key_value.h"
#include "kv/store/count/key_change_log.h"
#include "kv/store/count/rank_cache.h"
#include "kv/store/count/stored_ranks.h"
#include "kv/store/index/index_writer.h"
#include "kv/store/range/sparse_ranges.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/follow_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/schema/session_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kCleanUpBytes = 1 << 20;

// Closes the store and then removes its files, even if the owning task never runs.
class RetiredStore {
 public:
  explicit RetiredStore(OpenedStore store) : store_(std::move(store)) {}
  ~RetiredStore() { Close(); }
  RetiredStore(const RetiredStore&) = delete;
  RetiredStore& operator=(const RetiredStore&) = delete;

  void Close() {
    store_.kv.reset();
    if (store_.remove) std::exchange(store_.remove, nullptr)();
  }

 private:
  OpenedStore store_;
};

absl::Status CheckFormat(OrderedKv& kv) {
  CAIRN_ASSIGN_OR_RETURN(const Revision format,
                         schema::ReadMeta(kv, schema::kFormatRow, schema::DecodeRevision, Revision{0}));
  if (format.value() >= schema::kFormat && format.value() <= schema::kNewestFormat) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "the store has format {} and this program knows formats {} to {}: start the version that wrote it",
      format, schema::kFormat, schema::kNewestFormat));
}

absl::StatusOr<KeyValueView> RecordIn(const schema::Change& change, RevisionId id) {
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (record) return *record;
  return schema::MalformedRecord(id);
}

}  // namespace

absl::StatusOr<std::shared_ptr<Generation>> Generation::Open(OpenedStore store, const StoreOptions& options,
                                                             const Members* bootstrap) {
  std::shared_ptr<Generation> generation(new Generation(std::move(store), options));
  CAIRN_RETURN_IF_ERROR(generation->Recover(bootstrap));
  CAIRN_RETURN_IF_ERROR(generation->RebuildIndex());
  CAIRN_RETURN_IF_ERROR(generation->LoadLeases());
  CAIRN_RETURN_IF_ERROR(generation->LoadSessions());
  CAIRN_RETURN_IF_ERROR(generation->quotas_.Load(generation->kv(), generation->current()));
  const std::uint64_t digest = DigestOf(generation->state(), generation->digest_parts());
  generation->digests_.Append(generation->state().applied.index, {&digest, 1});
  return generation;
}

absl::StatusOr<schema::StateRow> Generation::RollBack(OpenedStore store, const StoreOptions& options) {
  Generation generation(std::move(store), options);
  CAIRN_RETURN_IF_ERROR(generation.Recover(nullptr));
  return generation.state();
}

Generation::Generation(OpenedStore store, const StoreOptions& options)
    : store_(std::move(store)),
      options_(options),
      index_(options.key_index_bytes),
      records_(options.record_cache_bytes),
      ranks_(std::make_unique<RankCache>(options.count_cache_bytes)) {}

Generation::~Generation() {
  if (!retired()) return;
  compactor_.Close();
  auto store = std::make_unique<RetiredStore>(std::move(store_));
  // The last owner may be a reader, whose thread must not block on removing large files.
  if (close_executor_) close_executor_([store = std::move(store)] { store->Close(); });
}

absl::Status Generation::Recover(const Members* bootstrap) {
  CAIRN_ASSIGN_OR_RETURN(const auto format, kv().Get(Family::kMeta, schema::kFormatRow));
  if (format == nullptr) {
    if (bootstrap == nullptr) return absl::DataLossError("the store is empty: not a copy of any member's");
    CAIRN_RETURN_IF_ERROR(Initialize(*bootstrap));
  }
  CAIRN_RETURN_IF_ERROR(CheckFormat(kv()));
  CAIRN_RETURN_IF_ERROR(Load());
  return RollBackPartialRequest();
}

absl::Status Generation::Initialize(const Members& bootstrap) {
  const std::unique_ptr<WriteBatch> batch = kv().NewBatch();
  batch->Put(Family::kMeta, schema::kFormatRow, schema::EncodeRevision(Revision{schema::kFormat}));
  batch->Put(Family::kMeta, schema::kStateRow, schema::EncodeState({}));
  batch->Put(Family::kMeta, schema::kMembersRow, schema::EncodeMembers(bootstrap));
  batch->Put(Family::kMeta, schema::kGenesisRow, schema::EncodeMembers(bootstrap));
  CAIRN_RETURN_IF_ERROR(kv().Write(*batch));
  return kv().FlushAll();
}

absl::Status Generation::Load() {
  CAIRN_ASSIGN_OR_RETURN(const auto state_row, kv().Get(Family::kMeta, schema::kStateRow));
  CAIRN_ASSIGN_OR_RETURN(const auto members_row, kv().Get(Family::kMeta, schema::kMembersRow));
  if (state_row == nullptr || members_row == nullptr) {
    return absl::DataLossError("the store has a format but no state: remove the member and add it anew");
  }
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state, schema::DecodeState(state_row->bytes()));
  CAIRN_ASSIGN_OR_RETURN(Members members, schema::DecodeMembers(members_row->bytes()));
  CAIRN_ASSIGN_OR_RETURN(genesis_,
                         schema::ReadMeta(kv(), schema::kGenesisRow, schema::DecodeMembers, members));
  CAIRN_ASSIGN_OR_RETURN(const Revision compacted, schema::ReadMeta(kv(), schema::kCompactedRow,
                                                                    schema::DecodeRevision, kNeverCompacted));
  if (compacted > state.revision) {
    return absl::DataLossError(
        fmt::format("store: compacted at {}, beyond its revision {}", compacted, state.revision));
  }
  CAIRN_ASSIGN_OR_RETURN(Alarms alarms,
                         schema::ReadMeta(kv(), schema::kAlarmsRow, schema::DecodeAlarms, Alarms{}));
  CAIRN_RETURN_IF_ERROR(compactor_.Load(state));
  CAIRN_ASSIGN_OR_RETURN(open_stamps_, schema::ReadOpenStampRow(kv(), nullptr));
  CAIRN_ASSIGN_OR_RETURN(cluster_version_, schema::ReadClusterVersion(kv()));
  CAIRN_ASSIGN_OR_RETURN(auth::State auth, schema::ReadAuth(kv()));
  PublishAuth(std::make_shared<const auth::State>(std::move(auth)));
  CAIRN_ASSIGN_OR_RETURN(FollowState follow,
                         schema::ReadMeta(kv(), schema::kFollowRow, schema::DecodeFollow, FollowState{}));
  PublishFollow(std::move(follow));
  PublishAlarms(std::make_shared<const Alarms>(std::move(alarms)));
  PublishMembers(std::make_shared<const Members>(std::move(members)));
  PublishCompacted(compacted);
  key_changes_ = std::make_unique<KeyChangeLog>(state.revision, options_.count_log_bytes);
  sparse_ranges_ = std::make_unique<SparseRanges>(*key_changes_, options_.count_span_keys);
  Publish(state);
  return absl::OkStatus();
}

// A request that spans several batches advances the revision only in the last one. After a crash in between,
// its first changes lie above the stored revision. The log will replay the request, so this removes them from
// `revisions` and the index and restores their lease attachments.
//
// Changes are undone newest first, so that the last write for a key restores its original version.
absl::Status Generation::RollBackPartialRequest() {
  const std::string from = schema::RevisionKey({.main = Next(current()), .sub = 0});
  const std::string last =
      schema::RevisionKey(schema::EndOf(Revision{std::numeric_limits<std::int64_t>::max()}));
  const auto cursor = kv().NewCursor(Family::kRevisions, {.lower = from, .upper = std::nullopt});
  const std::unique_ptr<WriteBatch> batch = kv().NewBatch();
  CAIRN_RETURN_IF_ERROR(RollBackRanks(kv(), current(), *batch));
  for (cursor->SeekForPrev(last); cursor->Valid(); cursor->Prev()) {
    CAIRN_PROBE("store_unfinished_request_removed");
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_RETURN_IF_ERROR(RollBackChange(id, cursor->value(), *batch));
    batch->Delete(Family::kRevisions, cursor->key());
    if (batch->bytes() < kCleanUpBytes) continue;
    CAIRN_RETURN_IF_ERROR(kv().Write(*batch));
    batch->Clear();
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return kv().Write(*batch);
}

absl::Status Generation::RollBackChange(RevisionId id, std::string_view value, WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(value));
  CAIRN_ASSIGN_OR_RETURN(const KeyValueView changed, RecordIn(change, id));
  CAIRN_RETURN_IF_ERROR(RollBackVersions(kv(), batch, changed.key, schema::EndOf(current())));
  if (changed.lease != LeaseId{0})
    batch.Delete(Family::kLease, schema::AttachedRow(changed.lease, changed.key));
  if (!change.previous || change.previous->main > current()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto stored,
                         kv().Get(Family::kRevisions, schema::RevisionKey(*change.previous)));
  if (stored == nullptr)
    return absl::DataLossError(fmt::format("store: the record {}.{} is gone, which {}.{} replaced",
                                           change.previous->main, change.previous->sub, id.main, id.sub));
  CAIRN_ASSIGN_OR_RETURN(const schema::Change before, schema::DecodeChange(stored->bytes()));
  CAIRN_ASSIGN_OR_RETURN(const KeyValueView restored, RecordIn(before, *change.previous));
  if (restored.lease != LeaseId{0})
    batch.Put(Family::kLease, schema::AttachedRow(restored.lease, restored.key), {});
  return absl::OkStatus();
}

absl::Status Generation::LoadLeases() {
  const auto cursor = kv().NewCursor(Family::kLease, schema::LeaseRows());
  for (cursor->Seek(schema::LeaseRows().lower); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::DecodedLease named,
                           schema::DecodeLease(cursor->key(), cursor->value()));
    leases_.Add(named.id, named.lease);
  }
  return cursor->status();
}

absl::Status Generation::LoadSessions() {
  const auto sessions = kv().NewCursor(Family::kSession, schema::SessionRows());
  for (sessions->Seek(schema::SessionRows().lower); sessions->Valid(); sessions->Next()) {
    CAIRN_ASSIGN_OR_RETURN(schema::DecodedSession named,
                           schema::DecodeSession(sessions->key(), sessions->value()));
    sessions_.Add(named.id, std::move(named.session));
  }
  CAIRN_RETURN_IF_ERROR(sessions->status());
  return responses_.Load(kv());
}

absl::Status Generation::RebuildIndex() {
  CAIRN_ASSIGN_OR_RETURN(const Revision watermark,
                         schema::ReadMeta(kv(), schema::kWatermarkRow, schema::DecodeRevision, Revision{0}));
  const std::string from = schema::RevisionKey({.main = Next(watermark), .sub = 0});
  const auto cursor =
      kv().NewCursor(Family::kRevisions, {.lower = from, .upper = std::nullopt, .cache = CacheUse::kBypass});
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    CAIRN_ASSIGN_OR_RETURN(const KeyValueView record, RecordIn(change, id));
    GrowTail(cursor->value().size());
    if (index_.active_bytes() >= options_.key_index_bytes) {
      index_.Freeze(Previous(id.main));  // This record's revision may continue in the next table.
      ResetTail();
      CAIRN_RETURN_IF_ERROR(WriteOldestFrozenTable(index_, kv()));
    }
    index_.Insert(record.key,
                  {.id = id,
                   .create = record.create,
                   .version = record.version,
                   .lease = record.lease,
                   .deletion = change.deletion,
                   .hash = change.deletion ? 0 : Checksum(change.record),
                   .size = change.deletion ? 0 : static_cast<std::uint32_t>(change.record.size())},
                  change.previous ? std::optional(VersionInfo{}) : std::nullopt);
  }
  return cursor->status();
}

DigestParts Generation::digest_parts() const {
  return {.members = schema::HashOfMembers(*members()),
          .alarms = Checksum(schema::EncodeAlarms(*alarms())),
          .compacted = compacted(),
          .cluster_version = cluster_version(),
          .auth = schema::HashOfAuth(*auth()),
          .quotas = quotas_.hash()};
}

schema::StateRow Generation::state() const {
  absl::MutexLock lock(&mu_);
  return state_;
}

std::shared_ptr<const Members> Generation::members() const {
  absl::MutexLock lock(&mu_);
  return members_;
}

std::shared_ptr<const Alarms> Generation::alarms() const {
  absl::MutexLock lock(&mu_);
  return alarms_;
}

void Generation::Publish(const schema::StateRow& state) {
  {
    absl::MutexLock lock(&mu_);
    CAIRN_ASSERT(state.applied.index >= state_.applied.index, "applied index fell from {} to {}",
                 state_.applied.index, state.applied.index);
    CAIRN_ASSERT(state.revision >= state_.revision, "revision fell from {} to {}", state_.revision,
                 state.revision);
    state_ = state;
  }
  current_.store(state.revision.value(), std::memory_order_release);
}

void Generation::PublishMembers(std::shared_ptr<const Members> members) {
  absl::MutexLock lock(&mu_);
  members_ = std::move(members);
}

void Generation::PublishAlarms(std::shared_ptr<const Alarms> alarms) {
  absl::MutexLock lock(&mu_);
  alarms_ = std::move(alarms);
}

std::shared_ptr<const auth::State> Generation::auth() const {
  absl::MutexLock lock(&mu_);
  return auth_;
}

FollowState Generation::follow() const {
  absl::MutexLock lock(&mu_);
  return follow_;
}

void Generation::PublishFollow(FollowState follow) {
  absl::MutexLock lock(&mu_);
  follow_ = std::move(follow);
}

void Generation::PublishAuth(std::shared_ptr<const auth::State> auth) {
  absl::MutexLock lock(&mu_);
  auth_.swap(auth);
}

}  // namespace cairn::kv
