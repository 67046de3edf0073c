#include "kv/migrate/import_store.h"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/backup/revision_bump.h"
#include "kv/migrate/etcd_auth.h"
#include "kv/store/digest.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/generation.h"
#include "kv/store/index/index_writer.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/view.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kImportBatchBytes = 1 << 20;

// Writes the rows that Writer would. Writer itself numbers revisions and versions consecutively, which a
// compacted history does not.
class Importer {
 public:
  explicit Importer(std::shared_ptr<Generation> generation)
      : generation_(std::move(generation)),
        batch_(generation_->kv().NewBatch()),
        view_(View::ForWriter(generation_, no_events_)) {}

  absl::Status Add(const etcd::Change& change) {
    const KeyValueView& kv = change.kv;
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> previous, view_.Lookup(kv.key, change.id));
    std::string row =
        schema::ChangeHead(change.deletion ? schema::ChangeKind::kDeletion : schema::ChangeKind::kPut,
                           previous ? std::optional(previous->id) : std::nullopt);
    const std::size_t head = row.size();
    AppendKeyValue(row, kv);
    Put(Family::kRevisions, schema::RevisionKey(change.id), row);

    const VersionInfo version{.id = change.id,
                              .create = kv.create,
                              .version = kv.version,
                              .lease = kv.lease,
                              .deletion = change.deletion,
                              .hash = change.deletion ? 0 : Checksum(std::string_view(row).substr(head))};
    generation_->index().Insert(kv.key, version, previous);
    state_.live_keys += (change.deletion ? 0 : 1) - (previous ? 1 : 0);
    state_.sum += version.hash - (previous ? previous->hash : 0);

    if (const LeaseId had = previous ? previous->lease : LeaseId{0}; had != kv.lease) {
      if (had != LeaseId{0}) batch_->Delete(Family::kLease, schema::AttachedRow(had, kv.key));
      if (kv.lease != LeaseId{0}) Put(Family::kLease, schema::AttachedRow(kv.lease, kv.key), {});
    }
    if (generation_->index().active_bytes() < generation_->options().key_index_bytes) return WriteIfFull();
    return WriteIndex(Previous(change.id.main));
  }

  absl::Status Add(const etcd::Lease& source) {
    const std::int64_t seconds = source.remaining_seconds > 0 ? source.remaining_seconds : source.ttl_seconds;
    // Cluster time starts at 0.
    const Lease lease{.ttl_seconds = source.ttl_seconds,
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

  // The store's compactor later removes obsolete records below `compacted`.
  absl::StatusOr<RestoredContents> Finish(Revision revision, Revision compacted) {
    state_.revision = revision;
    // Not index 0: a member that joins later must need a snapshot, since no log entry holds this data.
    state_.applied.index = raft::Index{1};
    state_.applied.term = raft::Term{1};
    Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state_));
    if (compacted != kNeverCompacted)
      Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(compacted));
    CAIRN_RETURN_IF_ERROR(WriteIndex(revision));
    CAIRN_RETURN_IF_ERROR(generation_->kv().FlushAll());
    return RestoredContents{
        .store = {.meta = SnapshotMetaOf(state_, *generation_->members()), .revision = revision},
        .checksum = checksum_};
  }

 private:
  void Put(Family family, std::string_view key, std::string_view value) {
    batch_->Put(family, key, value);
    checksum_ = Checksum(value, Checksum(key, checksum_));
  }

  absl::Status WriteIfFull() { return batch_->bytes() < kImportBatchBytes ? absl::OkStatus() : Write(); }

  absl::Status Write() {
    CAIRN_RETURN_IF_ERROR(generation_->kv().Write(*batch_));
    batch_->Clear();
    return absl::OkStatus();
  }

  absl::Status WriteIndex(Revision complete) {
    CAIRN_RETURN_IF_ERROR(Write());
    generation_->index().Freeze(complete);
    CAIRN_RETURN_IF_ERROR(WriteOldestFrozenTable(generation_->index(), generation_->kv()));
    view_ = View::ForWriter(generation_, no_events_);
    return absl::OkStatus();
  }

  const std::shared_ptr<Generation> generation_;
  const std::unique_ptr<WriteBatch> batch_;
  const std::vector<Event> no_events_ = {};
  View view_;
  schema::State state_;
  std::uint64_t checksum_ = 0;
};

}  // namespace

absl::StatusOr<RestoredContents> ImportStore(etcd::Snapshot& source, const std::string& directory,
                                             const RestoreOptions& options,
                                             const StoreOptions& store_options) {
  DiskStoreDirectory store_directory(directory, store_options);
  CAIRN_ASSIGN_OR_RETURN(OpenedStore opened, store_directory.OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(auto generation,
                         Generation::Open(std::move(opened), store_options, &options.members));
  Importer importer(std::move(generation));
  CAIRN_ASSIGN_OR_RETURN(const auth::State auth, etcd::ReadAuthBuckets(source));
  importer.Add(auth);
  CAIRN_RETURN_IF_ERROR(source.ScanLeases([&](const etcd::Lease& lease) { return importer.Add(lease); }));
  CAIRN_ASSIGN_OR_RETURN(const Revision current, source.ScanChanges([&](const etcd::Change& change) {
    return importer.Add(change);
  }));
  CAIRN_ASSIGN_OR_RETURN(const Revision raised, RaiseRevision(current, options.revision_bump));
  return importer.Finish(raised, raised > current ? raised : source.compacted());
}

}  // namespace cairn::kv
