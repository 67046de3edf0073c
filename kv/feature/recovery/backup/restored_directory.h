#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/store/revision_bump.h"

namespace cairn::kv {

class Generation;

}  // namespace cairn::kv

namespace cairn::kv::recovery {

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

struct RestoredMember {
  DirectoryOwner identity;
  RestoredStore store;
};

// Creates a data directory (store, log and identity) from a backup, for a cairnd with the same settings. Each
// initial member of the new cluster is restored with its own settings, from the same backup and with the same
// `revision_bump`.
//
// FailedPrecondition: the data or log directory is not empty. The identity is written last, so cairnd rejects
// an interrupted restore and the next restore overwrites it. Durable when OK is returned. Blocks; any thread.
// REQUIRES: no block of `backup` has been read.
absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, BackupReader& backup,
                                                std::int64_t revision_bump);

// As above, but `make_store` creates the store, for example from an etcd snapshot.
using MakeStore = absl::FunctionRef<absl::StatusOr<RestoredContents>(const std::string& directory,
                                                                     const RestoreOptions& options)>;
absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, MakeStore make_store,
                                                std::int64_t revision_bump);

// Empties the directories of a restore that has failed or was interrupted, and leaves any others alone.
absl::Status DiscardUnfinishedRestore(const Settings& settings);

// Derives a cluster ID that only members with the same initial state share. It excludes the original cluster,
// whose flags may be equal, and members restored from another file or with another bump.
//
// A single member gets a unique ID. Several members are restored independently and share only their inputs,
// so repeating a restore gives the same ID unless the token changes (docs/internals/backups.md).
raft::ClusterId RestoredClusterId(const Bootstrap& bootstrap, std::uint64_t backup,
                                  std::int64_t revision_bump, raft::Incarnation incarnation);

// Creates an empty log that starts after `base`, the store's last applied entry.
absl::Status CreateLogAt(const std::string& path, const raft::EntryId& base);

}  // namespace cairn::kv::recovery
