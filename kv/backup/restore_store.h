#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "kv/backup/backup_reader.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "raft/core/entry.h"

namespace cairn::kv {

// By how much the revision is raised where nobody says otherwise: more than the lost cluster can have come
// further since its backup (100,000 changes a second for 115 days), and little enough to be done thousands of
// times before clients that count in doubles lose the last digit. docs/adr/0010-backups.md.
inline constexpr std::int64_t kRevisionBump = 1'000'000'000'000;

struct RestoreOptions {
  Members members;  // Of the new cluster.
  // 0: the revision stays, and so does the history.
  std::int64_t revision_bump = kRevisionBump;
};

struct RestoredStore {
  raft::SnapshotMeta meta;  // Where the new cluster's log begins.
  Revision revision = kFirstRevision;
};

struct RestoredContents {
  RestoredStore store;
  std::uint64_t checksum = 0;  // Members with different ones must not form a cluster.
};

// Makes the store of a backup the current one in `directory` (DiskHome), as the state that a new cluster
// begins with: keys with their versions and revisions, and leases, are what they were; the members are other
// ones. With a bump the present revision is raised by that, and everything before it counts as compacted.
//
// Every member must be restored from the same backup with the same options: they begin with equal stores.
// Durable when OK is returned; before that, the directory has no current store. REQUIRES: nobody has read
// blocks from `backup`.
absl::StatusOr<RestoredStore> RestoreStore(BackupReader& backup, const std::string& directory,
                                           const RestoreOptions& options);

}  // namespace cairn::kv
