#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/recovery/backup/backup_reader.h"

namespace cairn::kv {
class Generation;
}

namespace cairn::kv::recovery {

// The default revision bump of a restore. It exceeds the revisions that the lost cluster can have added since
// the backup (100,000 a second for 115 days), yet allows thousands of restores before clients that use
// doubles lose precision. See docs/adr/0010-backups.md.
inline constexpr std::int64_t kRevisionBump = 1'000'000'000'000;

struct RestoreOptions {
  Members members;  // The new cluster's members.
  // 0 keeps the revision and the history.
  std::int64_t revision_bump = kRevisionBump;
  // Optional. Applies later changes to the unpacked backup, before the bump.
  std::function<absl::Status(const std::shared_ptr<Generation>&)> replay = {};
};

struct RestoredStore {
  raft::SnapshotMeta meta;  // The position at which the new cluster's log starts.
  Revision revision = kFirstRevision;
};

struct RestoredContents {
  RestoredStore store;
  std::uint64_t checksum = 0;  // Members whose checksums differ must not form a cluster.
};

// Installs a backup as the current store in `directory`, as the initial state of a new cluster. Keys, with
// their versions and revisions, and leases are kept; the members are replaced. A bump raises the current
// revision and marks all earlier ones as compacted.
//
// All members must use the same backup and options, so that their stores are equal. Durable when OK is
// returned; until then the directory has no current store. Blocks; any thread. REQUIRES: no block of `backup`
// has been read.
absl::StatusOr<RestoredStore> RestoreStore(BackupReader& backup, const std::string& directory,
                                           const RestoreOptions& options);

}  // namespace cairn::kv::recovery
