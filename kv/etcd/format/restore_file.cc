#include "kv/etcd/format/restore_file.h"

#include <memory>
#include <utility>

#include "kv/etcd/format/backup_label.h"
#include "kv/etcd/format/etcd_source.h"
#include "kv/etcd/format/import_store.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {

bool WasWrittenByEtcd(const std::string& path) {
  std::string head;
  return IsSource(path) && (!files::ReadAt(path, 0, kLabelEnd, head).ok() || !BackupLabelOf(head));
}

absl::StatusOr<recovery::RestoredMember> RestoreFile(const Settings& settings, const std::string& path,
                                                     recovery::BackupDigest digest,
                                                     std::int64_t revision_bump, const Progress& progress) {
  if (IsSource(path)) {
    CAIRN_ASSIGN_OR_RETURN(Snapshot source, OpenSource(path, digest, progress));
    const auto convert = [&source](const std::string& directory, const recovery::RestoreOptions& options) {
      return ImportStore(source, directory, options);
    };
    return recovery::RestoreDirectory(settings, convert, revision_bump);
  }
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<recovery::BackupBytesInput> input, recovery::OpenBackupFile(path));
  CAIRN_ASSIGN_OR_RETURN(const auto backup, recovery::BackupReader::Open(std::move(input), digest));
  return recovery::RestoreDirectory(settings, *backup, revision_bump);
}

}  // namespace cairn::kv::etcd
