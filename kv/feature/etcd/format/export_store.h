#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "kv/api/backend/backup_stream.h"
#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_schema.h"
#include "kv/model/progress.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"
#include "kv/store/view.h"

namespace cairn::kv::etcd {

// Writes a store as a complete etcd database, without members, in short steps. It only reads the store's
// rows, so it works on a checkpoint. One thread.
class StoreExport {
 public:
  // `kv` must outlive the export, and must not change meanwhile.
  static absl::StatusOr<StoreExport> Open(OrderedKv& kv);

  // Reads about 1 MiB. Returns true once `out` is finished; further calls write the same database again.
  absl::StatusOr<bool> Step(bolt::BucketWriter& out);

  [[nodiscard]] const schema::StateRow& state() const { return state_; }
  [[nodiscard]] std::uint64_t scanned_records() const { return pass_.records; }

 private:
  enum class Phase : std::uint8_t { kBegin, kLeases, kChanges };
  struct Pass {
    Phase phase = Phase::kBegin;
    std::size_t records = 0;
    Revision last = kFirstRevision;  // Of the last record written.
  };

  explicit StoreExport(OrderedKv& kv) : kv_(&kv) {}

  absl::Status FindUnindexedReplacements();
  absl::Status Begin(bolt::BucketWriter& out);
  absl::Status WriteLease(bolt::BucketWriter& out) const;
  absl::Status WriteChange(bolt::BucketWriter& out);
  absl::Status Finish(bolt::BucketWriter& out) const;
  [[nodiscard]] absl::StatusOr<bool> SurvivesCompaction(const EtcdChange& change) const;

  OrderedKv* kv_;
  schema::StateRow state_;
  Revision compacted_ = kNeverCompacted;
  Revision watermark_{0};
  // The versions replaced after the watermark, up to the compact revision. Sorted. The size of the in-memory
  // key index bounds their number.
  std::vector<RevisionId> replaced_;
  std::unique_ptr<Cursor> leases_;
  std::unique_ptr<Cursor> changes_;  // Kept, because a new one may return other range-deleted rows.
  std::vector<bool> survives_;       // For each record below the compact revision; saves a second lookup.
  Pass pass_;
};

// Runs a StoreExport to its end. REQUIRES: nothing writes to the store.
absl::Status ExportStore(const View& view, bolt::BucketWriter& out, const Progress& progress);

// Streams a store image as an etcd snapshot with a backup label. It writes nothing to disk. The stream reads
// the image twice, and is for one thread at a time.
absl::StatusOr<std::unique_ptr<BackupStream>> OpenExportStream(std::unique_ptr<StoreImage> image);

}  // namespace cairn::kv::etcd
