#include "kv/feature/etcd/format/import_store.h"

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/model/progress.h"
#include "kv/store/digest.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/generation.h"
#include "kv/store/key_budget.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/range/sorted_runs.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/follow_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/schema/schema.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

// Builds the key index of an import, and finds the version that each change replaced. It sorts on disk,
// because a lookup for each change would get slower as the index grows. Call the methods in their order here.
// One thread.
class ImportIndex {
 public:
  struct Replaced {
    std::optional<RevisionId> id;  // The key's live version before the change.
    bool same_lease = false;
  };

  // Each of two sorts keeps `sort_bytes` in memory, and the rest in an unlinked file at the prefix `scratch`.
  ImportIndex(const std::string& scratch, std::size_t sort_bytes);

  absl::Status Add(std::string_view key, const VersionInfo& version);
  // Fills the column families `index` and `versions`, and visits the live keys.
  using VisitLive = absl::FunctionRef<absl::Status(std::string_view key, const VersionInfo& version)>;
  absl::Status Write(OrderedKv& kv, VisitLive visit, const Progress& progress);
  // REQUIRES: called once for each added version, in ascending order.
  absl::StatusOr<Replaced> TakeReplaced(RevisionId id);

 private:
  absl::Status WriteVersion(const SortKey& entry, BulkWrite& rows, VisitLive visit);

  std::unique_ptr<SortedRuns> by_key_;  // Each key's newest version first. Null once written.
  SortedRuns by_revision_;              // The changes that replaced a live version.
  std::uint64_t versions_ = 0;
  std::string last_row_;  // The LatestKey() of `last_`.
  VersionInfo last_;      // The version written last.
};

constexpr std::string_view kIndexStep = "indexing keys";
constexpr std::uint64_t kMergeStepKeys = 100'000;
constexpr char kSameLease = '=';
constexpr char kOtherLease = '!';

SortedRuns::Options SortOptions(const std::string& scratch, std::size_t bytes) {
  return {.bytes = bytes, .open_file = [scratch] { return ScratchFile::Open(scratch, /*reserve=*/0); }};
}

absl::Status FinishSort(SortedRuns& sort, absl::FunctionRef<absl::Status()> report) {
  while (true) {
    KeyBudget budget(kMergeStepKeys);
    CAIRN_ASSIGN_OR_RETURN(const bool finished, sort.Finish(budget));
    if (finished) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(report());
  }
}

ImportIndex::ImportIndex(const std::string& scratch, std::size_t sort_bytes)
    : by_key_(std::make_unique<SortedRuns>(SortOptions(scratch, sort_bytes))),
      by_revision_(SortOptions(scratch, sort_bytes)) {}

// An entry is a row of `versions`, key and value. No key is a prefix of another, so the value does not affect
// the order, and `position` is free to hold the key's length.
absl::Status ImportIndex::Add(std::string_view key, const VersionInfo& version) {
  ++versions_;
  const std::string row = schema::HistoryKey(key, version.id);
  return by_key_->Add({.value = absl::StrCat(row, schema::EncodeVersion(version)), .position = row.size()});
}

absl::Status ImportIndex::Write(OrderedKv& kv, VisitLive visit, const Progress& progress) {
  std::uint64_t done = 0;
  const auto report = [&] { return progress(kIndexStep, done, versions_); };
  CAIRN_RETURN_IF_ERROR(FinishSort(*by_key_, report));
  const std::unique_ptr<BulkWrite> rows = kv.NewBulkWrite();
  for (; by_key_->front() != nullptr; ++done) {
    CAIRN_RETURN_IF_ERROR(report());
    CAIRN_RETURN_IF_ERROR(WriteVersion(*by_key_->front(), *rows, visit));
    CAIRN_RETURN_IF_ERROR(by_key_->PopFront());
  }
  CAIRN_ASSERT(done == versions_, "sorted {} of {} versions", done, versions_);
  by_key_.reset();  // Frees its disk space before the records are written.
  CAIRN_RETURN_IF_ERROR(rows->Finish());
  return FinishSort(by_revision_, report);
}

absl::Status ImportIndex::WriteVersion(const SortKey& entry, BulkWrite& rows, VisitLive visit) {
  const std::string_view history_row = std::string_view(entry.value).substr(0, entry.position);
  const std::string_view latest_row = history_row.substr(0, history_row.size() - schema::kRevisionBytes);
  const std::string_view encoded = std::string_view(entry.value).substr(entry.position);
  CAIRN_ASSIGN_OR_RETURN(const VersionInfo version, schema::DecodeVersion(encoded));
  const VersionInfo newer = std::exchange(last_, version);
  if (latest_row == last_row_) {
    CAIRN_ASSERT(version.id < newer.id, "revision {} sorted after {}", version.id.main.value(),
                 newer.id.main.value());
    CAIRN_RETURN_IF_ERROR(rows.Put(Family::kVersions, history_row, encoded));
    if (version.deletion) return absl::OkStatus();
    return by_revision_.Add(
        {.number = newer.id.main.value(),
         .value = schema::RevisionKey(newer.id) + (newer.lease == version.lease ? kSameLease : kOtherLease),
         .id = version.id});
  }
  CAIRN_ASSERT(latest_row > last_row_, "the keys are out of order");
  last_row_ = latest_row;
  CAIRN_RETURN_IF_ERROR(rows.Put(Family::kIndex, latest_row, encoded));
  if (version.deletion) return absl::OkStatus();
  std::string unescaped;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view key, schema::UserKeyOf(latest_row, unescaped));
  return visit(key, version);
}

absl::StatusOr<ImportIndex::Replaced> ImportIndex::TakeReplaced(RevisionId id) {
  const SortKey* link = by_revision_.front();
  if (link == nullptr || !link->value.starts_with(schema::RevisionKey(id))) return Replaced{};
  const Replaced replaced{.id = link->id, .same_lease = link->value.back() == kSameLease};
  CAIRN_ASSERT(link->id < id, "revision {} replaces {}", id.main.value(), link->id.main.value());
  CAIRN_RETURN_IF_ERROR(by_revision_.PopFront());
  return replaced;
}

constexpr std::size_t kImportBatchBytes = 1 << 20;
constexpr std::size_t kSortsPerKeyTable = 8;  // Small runs are sorted within the CPU cache.

// Writes the rows that Writer would. Writer itself numbers revisions and versions consecutively, which a
// compacted history does not.
class Importer {
 public:
  explicit Importer(std::shared_ptr<Generation> generation)
      : generation_(std::move(generation)),
        batch_(generation_->kv().NewBatch()),
        index_(generation_->store().scratch, generation_->options().key_index_bytes / kSortsPerKeyTable) {}

  // Reads the changes twice, because a record names the version that it replaced. Returns the revision.
  absl::StatusOr<Revision> AddChanges(Snapshot& source) {
    CAIRN_RETURN_IF_ERROR(
        source.ScanChanges([this](const EtcdChange& change) { return AddVersion(change); }).status());
    const auto add_live = [this](std::string_view key, const VersionInfo& version) {
      return AddLiveKey(key, version);
    };
    CAIRN_RETURN_IF_ERROR(index_.Write(generation_->kv(), add_live, source.progress()));
    return source.ScanChanges([this](const EtcdChange& change) { return AddRecord(change); }, "writing keys");
  }

  absl::Status Add(const LeaseRow& source) {
    const std::int64_t seconds = source.remaining_seconds > 0 ? source.remaining_seconds : source.ttl_seconds;
    // Cluster time starts at 0.
    const GrantedLease lease{.ttl_seconds = source.ttl_seconds,
                             .deadline = ClusterTime{static_cast<std::uint64_t>(seconds) * 1000}};
    Put(Family::kLease, schema::LeaseRow(source.id), schema::EncodeLease(lease));
    state_.sum += HashOf(source.id, lease);
    return WriteIfFull();
  }

  void Add(const auth::State& auth) {
    // The store gets the lowest version that its contents need, so that every release makes the same one.
    if (!auth.enabled && auth.users.all().empty() && auth.roles.all().empty()) return;
    schema::PutClusterVersion(kClusterVersionWithAuth, *batch_);
    checksum_ += schema::PutAuth({}, auth, *batch_);
  }

  // Only from cairn's own backup: once etcd has run on the file, its log may have writes above the quotas.
  absl::Status AddQuotas(Snapshot& source) {
    if (!source.label()) return absl::OkStatus();
    PrefixQuotaTable table;
    CAIRN_RETURN_IF_ERROR(source.file().Scan(kQuotaBucket, [&](std::string_view row, std::string_view value) {
      Put(Family::kMeta, row, value);
      return schema::DecodeQuotaRow(row, value, table) ? absl::OkStatus()
                                                       : source.InvalidRow(kQuotaBucket, row);
    }));
    if (!table.empty()) schema::PutClusterVersion(kClusterVersionWithQuotas, *batch_);
    return absl::OkStatus();
  }

  // The store's compactor later removes obsolete records below `compacted`.
  absl::StatusOr<recovery::RestoredContents> Finish(Revision revision, Revision compacted) {
    CAIRN_ASSERT(compacted <= revision, "compacted={} revision={}", compacted.value(), revision.value());
    state_.revision = revision;
    // Not index 0: a member that joins later must need a snapshot, since no log entry holds this data.
    state_.applied.index = raft::Index{1};
    state_.applied.term = raft::Term{1};
    Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state_));
    if (compacted != kNeverCompacted)
      Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(compacted));
    batch_->Put(Family::kMeta, schema::kWatermarkRow, schema::EncodeRevision(revision));
    CAIRN_RETURN_IF_ERROR(Write());
    CAIRN_RETURN_IF_ERROR(generation_->kv().FlushAll());
    return recovery::RestoredContents{
        .store = {.meta = SnapshotMetaOf(state_, *generation_->members()), .revision = revision},
        .checksum = checksum_};
  }

 private:
  absl::Status AddVersion(const EtcdChange& change) {
    const KeyValueView& kv = change.kv;
    row_.clear();
    AppendKeyValue(row_, kv);
    return index_.Add(kv.key, {.id = change.id,
                               .create = kv.create,
                               .version = kv.version,
                               .lease = kv.lease,
                               .deletion = change.deletion,
                               .hash = change.deletion ? 0 : Checksum(row_),
                               .size = change.deletion ? 0 : static_cast<std::uint32_t>(row_.size())});
  }

  absl::Status AddLiveKey(std::string_view key, const VersionInfo& version) {
    CAIRN_ASSERT(!version.deletion, "the deletion at revision {} is live", version.id.main.value());
    ++state_.live_keys;
    state_.sum += version.hash;
    if (version.lease != LeaseId{0}) batch_->Put(Family::kLease, schema::AttachedRow(version.lease, key), {});
    return WriteIfFull();
  }

  absl::Status AddRecord(const EtcdChange& change) {
    CAIRN_ASSIGN_OR_RETURN(const ImportIndex::Replaced replaced, index_.TakeReplaced(change.id));
    row_ = schema::ChangeHead(change.deletion ? schema::ChangeKind::kDeletion : schema::ChangeKind::kPut,
                              replaced.id);
    AppendKeyValue(row_, change.kv);
    Put(Family::kRevisions, schema::RevisionKey(change.id), row_);
    if (change.kv.lease != LeaseId{0} && !replaced.same_lease)
      AddToChecksum(schema::AttachedRow(change.kv.lease, change.kv.key), {});
    return WriteIfFull();
  }

  void Put(Family family, std::string_view key, std::string_view value) {
    batch_->Put(family, key, value);
    AddToChecksum(key, value);
  }

  // The cluster ID derives from the checksum, so all releases must add the same rows in the same order.
  void AddToChecksum(std::string_view key, std::string_view value) {
    checksum_ = Checksum(value, Checksum(key, checksum_));
  }

  absl::Status WriteIfFull() { return batch_->bytes() < kImportBatchBytes ? absl::OkStatus() : Write(); }

  absl::Status Write() {
    CAIRN_RETURN_IF_ERROR(generation_->kv().Write(*batch_));
    batch_->Clear();
    return absl::OkStatus();
  }

  const std::shared_ptr<Generation> generation_;
  const std::unique_ptr<WriteBatch> batch_;
  ImportIndex index_;
  std::string row_;  // Reused buffer.
  schema::StateRow state_;
  std::uint64_t checksum_ = 0;
};

}  // namespace

absl::StatusOr<recovery::RestoredContents> ImportStore(Snapshot& source, const std::string& directory,
                                                       const recovery::RestoreOptions& options,
                                                       const StoreOptions& store_options) {
  DiskStoreDirectory store_directory(directory, store_options);
  CAIRN_ASSIGN_OR_RETURN(OpenedStore opened, store_directory.OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(auto generation,
                         Generation::Open(std::move(opened), store_options, &options.members));
  Importer importer(std::move(generation));
  CAIRN_ASSIGN_OR_RETURN(const auth::State auth, ReadAuthBuckets(source));
  importer.Add(auth);
  CAIRN_RETURN_IF_ERROR(importer.AddQuotas(source));
  CAIRN_RETURN_IF_ERROR(source.ScanLeases([&](const LeaseRow& lease) { return importer.Add(lease); }));
  CAIRN_ASSIGN_OR_RETURN(const Revision current, importer.AddChanges(source));
  CAIRN_ASSIGN_OR_RETURN(const Revision raised, RaiseRevision(current, options.revision_bump));
  return importer.Finish(raised, raised > current ? raised : source.compacted());
}

}  // namespace cairn::kv::etcd
