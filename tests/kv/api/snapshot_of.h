#pragma once

#include "kv/feature/etcd/format/export_store.h"
#include "kv/feature/recovery/backup/backup_source.h"

namespace cairn::kv {

// MaintenanceDependencies::open_snapshot, for the images that `make_image` returns.
inline auto SnapshotOf(std::function<absl::StatusOr<std::unique_ptr<StoreImage>>()> make_image) {
  return [make_image = std::move(make_image)](
             SnapshotFormat format,
             const BackupOrigin& origin) -> absl::StatusOr<std::unique_ptr<BackupStream>> {
    auto image = make_image();
    if (!image.ok()) return image.status();
    if (format == SnapshotFormat::kEtcd) return etcd::OpenExportStream(*std::move(image));
    return recovery::BackupSource::Open(*std::move(image), origin);
  };
}

}  // namespace cairn::kv
