#include "kv/feature/etcd/format/export_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/recovery/backup/backup_format.h"
#include "kv/store/prefix_quota/quota_rows.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

constexpr std::size_t kExportStepBytes = 1 << 20;

std::string KeyAfter(Revision revision) { return schema::RevisionKey({.main = Next(revision), .sub = 0}); }

// Only the rows of etcd 3.4, which later versions upgrade. The restore sets the consistent index.
absl::Status ExportMeta(Revision compacted, bolt::BucketWriter& out) {
  CAIRN_RETURN_IF_ERROR(out.Put(kConsistentIndexRow, BigEndian64(0)));
  if (compacted != kNeverCompacted) {
    const std::string revision = EncodeRevision({.main = compacted});
    CAIRN_RETURN_IF_ERROR(out.Put(kFinishedCompactionRow, revision));
    CAIRN_RETURN_IF_ERROR(out.Put(kScheduledCompactionRow, revision));
  }
  return out.EndBucket(kMetaBucket);
}

absl::Status ExportQuotas(OrderedKv& kv, bolt::BucketWriter& out) {
  CAIRN_ASSIGN_OR_RETURN(const PrefixQuotaTable table, schema::ReadQuotaLimits(kv, nullptr));
  for (const auto& quota : table.all())
    CAIRN_RETURN_IF_ERROR(out.Put(schema::QuotaRow(quota->prefix), schema::EncodeQuotaLimits(*quota)));
  return table.empty() ? absl::OkStatus() : out.EndBucket(kQuotaBucket);
}

}  // namespace

absl::StatusOr<StoreExport> StoreExport::Open(OrderedKv& kv) {
  StoreExport opened(kv);
  CAIRN_ASSIGN_OR_RETURN(opened.state_,
                         schema::ReadMeta(kv, schema::kStateRow, schema::DecodeState, schema::StateRow{}));
  CAIRN_ASSIGN_OR_RETURN(opened.compacted_, schema::ReadMeta(kv, schema::kCompactedRow,
                                                             schema::DecodeRevision, kNeverCompacted));
  CAIRN_ASSIGN_OR_RETURN(opened.watermark_,
                         schema::ReadMeta(kv, schema::kWatermarkRow, schema::DecodeRevision, Revision{0}));
  opened.leases_ = kv.NewCursor(Family::kLease, schema::LeaseRows());
  // Records above the revision belong to a request that is only partly written.
  opened.changes_ =
      kv.NewCursor(Family::kRevisions,
                   {.lower = "", .upper = KeyAfter(opened.state_.revision), .cache = CacheUse::kBypass});
  CAIRN_RETURN_IF_ERROR(opened.FindUnindexedReplacements());
  return opened;
}

absl::Status StoreExport::FindUnindexedReplacements() {
  if (compacted_ <= watermark_) return absl::OkStatus();
  const std::string end = KeyAfter(compacted_);
  for (changes_->Seek(KeyAfter(watermark_)); changes_->Valid() && changes_->key() < end; changes_->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(changes_->value()));
    if (change.previous) replaced_.push_back(*change.previous);
  }
  std::ranges::sort(replaced_);
  return changes_->status();
}

absl::StatusOr<bool> StoreExport::Step(bolt::BucketWriter& out) {
  if (pass_.phase == Phase::kBegin) CAIRN_RETURN_IF_ERROR(Begin(out));
  const bool in_leases = pass_.phase == Phase::kLeases;
  Cursor& cursor = in_leases ? *leases_ : *changes_;
  for (std::size_t bytes = 0; cursor.Valid(); cursor.Next()) {
    if (bytes >= kExportStepBytes) return false;
    bytes += cursor.key().size() + cursor.value().size();
    CAIRN_RETURN_IF_ERROR(in_leases ? WriteLease(out) : WriteChange(out));
  }
  CAIRN_RETURN_IF_ERROR(cursor.status());
  pass_.phase = in_leases ? Phase::kChanges : Phase::kBegin;
  CAIRN_RETURN_IF_ERROR(in_leases ? out.EndBucket(kLeaseBucket) : Finish(out));
  return !in_leases;
}

absl::Status StoreExport::Begin(bolt::BucketWriter& out) {
  pass_ = {.phase = Phase::kLeases};
  leases_->Seek(schema::LeaseRows().lower);
  changes_->Seek("");
  CAIRN_ASSIGN_OR_RETURN(const auth::State auth, schema::ReadAuth(*kv_));
  CAIRN_RETURN_IF_ERROR(WriteAuthBuckets(auth, out));
  CAIRN_RETURN_IF_ERROR(ExportQuotas(*kv_, out));
  return ExportMeta(compacted_, out);
}

absl::Status StoreExport::WriteLease(bolt::BucketWriter& out) const {
  CAIRN_ASSIGN_OR_RETURN(const schema::DecodedLease named,
                         schema::DecodeLease(leases_->key(), leases_->value()));
  // No remaining time: an etcd without lease checkpoints would renew the lease by that instead of its TTL.
  const Row row = EncodeLease({.id = named.id, .ttl_seconds = named.lease.ttl_seconds});
  return out.Put(row.key, row.value);
}

absl::Status StoreExport::WriteChange(bolt::BucketWriter& out) {
  CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(changes_->key()));
  CAIRN_ASSIGN_OR_RETURN(const schema::Change stored, schema::DecodeChange(changes_->value()));
  const std::optional<KeyValueView> kv = DecodeKeyValue(stored.record);
  if (!kv) return absl::DataLossError(fmt::format("store: record {}.{} is damaged", id.main.value(), id.sub));
  const EtcdChange change{.id = id, .deletion = stored.deletion, .kv = *kv};
  const std::size_t position = pass_.records++;
  if (id.main < compacted_) {
    if (position == survives_.size()) {
      CAIRN_ASSIGN_OR_RETURN(const bool survives, SurvivesCompaction(change));
      survives_.push_back(survives);
    }
    if (!survives_[position]) return absl::OkStatus();
  }
  pass_.last = id.main;
  // The record of a put is already etcd's value.
  if (!change.deletion) return out.Put(EncodeRevision(id), stored.record);
  const Row row = EncodeChange(change);
  return out.Put(row.key, row.value);
}

// The store removes compacted records in the background, so some may still be there.
absl::StatusOr<bool> StoreExport::SurvivesCompaction(const EtcdChange& change) const {
  if (change.deletion || std::ranges::binary_search(replaced_, change.id)) return false;
  if (change.id.main > watermark_) return true;
  const RevisionId at = schema::EndOf(compacted_);
  CAIRN_ASSIGN_OR_RETURN(std::optional<VersionInfo> live,
                         schema::LatestVersion(*kv_, nullptr, schema::LatestKey(change.kv.key)));
  if (live && live->id > at) {
    CAIRN_ASSIGN_OR_RETURN(live, schema::OlderVersion(*kv_, nullptr, change.kv.key, at));
  }
  return live && live->id == change.id;
}

absl::Status StoreExport::Finish(bolt::BucketWriter& out) const {
  // etcd's tools take the last row for the revision. After a bump, this is the placeholder that they write.
  if (pass_.last < state_.revision)
    CAIRN_RETURN_IF_ERROR(out.Put(EncodeRevision({.main = state_.revision}), {}));
  CAIRN_RETURN_IF_ERROR(out.EndBucket(kKeyBucket));
  for (const char* empty : {"alarm", "cluster", "members", "members_removed"})
    CAIRN_RETURN_IF_ERROR(out.EndBucket(empty));
  return out.Finish();
}

absl::Status ExportStore(const View& view, bolt::BucketWriter& out, const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(StoreExport store, StoreExport::Open(view.kv()));
  // The store does not count its records; this is a lower bound.
  const auto total = static_cast<std::uint64_t>(
      std::max(store.state().live_keys, view.current().value() - view.compacted().value()));
  for (bool finished = false; !finished;) {
    CAIRN_RETURN_IF_ERROR(progress("writing keys", store.scanned_records(), total));
    CAIRN_ASSIGN_OR_RETURN(finished, store.Step(out));
  }
  return absl::OkStatus();
}

namespace {

// A bbolt file begins with its size and root page, which are known last. So the export runs twice: the first
// pass keeps only the leading pages, and the second yields the others in order.
class ExportStream final : public BackupStream {
 public:
  ExportStream(std::unique_ptr<StoreImage> image, std::shared_ptr<OrderedKv> kv, StoreExport store)
      : image_(std::move(image)), kv_(std::move(kv)), store_(std::move(store)) {
    BeginPass();
  }

  absl::StatusOr<bool> Prepare() override {
    CAIRN_ASSIGN_OR_RETURN(const bool finished, store_.Step(*writer_));
    if (!finished) return false;
    is_prepared_ = true;
    announced_head_ = head_;
    piece_ = head_;
    CAIRN_ASSIGN_OR_RETURN(const ClusterVersion version, schema::ReadClusterVersion(*kv_));
    SetBackupLabel(piece_, BackupLabel{.keys = store_.state().live_keys, .cluster_version = version});
    BeginPass();
    return true;
  }

  [[nodiscard]] std::uint64_t bytes() const override { return bytes_; }

  absl::StatusOr<std::string> Next() override {
    while (piece_.empty() && !finished_) {
      piece_.reserve(kExportStepBytes + kExportStepBytes / 4);
      CAIRN_ASSIGN_OR_RETURN(finished_, store_.Step(*writer_));
    }
    if (finished_ && head_ != announced_head_)
      return absl::InternalError("the checkpoint changed during the snapshot");
    digest_.Add(piece_);
    return std::exchange(piece_, {});
  }

  [[nodiscard]] std::string Digest() override { return digest_.Finish(); }

 private:
  void BeginPass() {
    head_.clear();
    writer_.emplace([this](std::uint64_t offset, std::string_view pages) {
      const bool is_head = offset < writer_->head_bytes();
      if (is_head || is_prepared_) (is_head ? head_ : piece_).append(pages);
      bytes_ = std::max<std::uint64_t>(bytes_, offset + pages.size());
      return absl::OkStatus();
    });
  }

  const std::unique_ptr<StoreImage> image_;
  const std::shared_ptr<OrderedKv> kv_;
  StoreExport store_;
  std::optional<bolt::BucketWriter> writer_;
  std::string head_;            // The leading pages of this pass.
  std::string announced_head_;  // The leading pages of the first pass.
  std::string piece_;
  std::uint64_t bytes_ = 0;
  bool is_prepared_ = false;
  bool finished_ = false;  // The second pass.
  recovery::Sha256 digest_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<BackupStream>> OpenExportStream(std::unique_ptr<StoreImage> image) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<OrderedKv> kv, image->Open());
  CAIRN_ASSIGN_OR_RETURN(StoreExport store, StoreExport::Open(*kv));
  return std::make_unique<ExportStream>(std::move(image), std::move(kv), std::move(store));
}

}  // namespace cairn::kv::etcd
