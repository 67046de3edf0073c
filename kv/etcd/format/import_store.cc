#include "kv/etcd/format/import_store.h"

#include <memory>
#include <string_view>
#include <utility>

#include "kv/etcd/format/etcd_auth.h"
#include "kv/etcd/format/import_index.h"
#include "kv/store/digest.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/generation.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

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
    // Without users and roles, the store stays readable by releases that have none.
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
