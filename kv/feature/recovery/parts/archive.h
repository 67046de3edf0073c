#pragma once

#include <memory>
#include <optional>
#include <string>

#include "kv/feature/recovery/archive/archiver.h"
#include "kv/feature/recovery/backup/backup_schedule.h"
#include "kv/feature/recovery/objects/encrypted_store.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::recovery {

// The archive's destination, its observer of the store, and the key that it shares with scheduled backups. It
// must outlive the store.
class NodeArchive {
 public:
  // Fails only for a bad URL or key file.
  absl::Status Open(const Settings& settings);
  [[nodiscard]] StoreObserver* observer() const { return source_.get(); }

  [[nodiscard]] const std::optional<ObjectKey>& key() const { return key_; }
  // Fails if the file no longer has that key, of which there may be no other copy. Blocks; thread-safe.
  [[nodiscard]] absl::Status CheckKeyFile() const;

  [[nodiscard]] std::unique_ptr<node::Part> MakePart(const node::PartContext& member) const;
  // Gives up the compacted history that is held for the archive, after waiting for its upload. Thread-safe.
  void ReleaseHistory(absl::Duration timeout);

 private:
  class Writer;

  std::string url_;
  std::optional<ObjectKey> key_;
  std::string key_file_;  // Empty unless it can be read again.
  std::unique_ptr<ObjectStore> objects_;
  std::unique_ptr<archive::ChangeSource> source_;
};

// For the archive's bases, and for --backup-dir.
BackupSchedule::Options BackupOptionsOf(const node::NodeStorage& storage, raft::Group& group,
                                        std::chrono::milliseconds interval);

}  // namespace cairn::kv::recovery
